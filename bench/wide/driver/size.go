package main

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// These figures show how costs grow with the number of keys.

// processorCost returns the processor time of all nodes for one operation, in µs.
func processorCost(c *cluster, workers int, op operation) float64 {
	var calls atomic.Int64
	before := c.processorTime()
	c.rate(workers, *turn, func(client *clientv3.Client, worker int) error {
		err := op(client, worker)
		if err == nil {
			calls.Add(1)
		}
		return err
	})
	return float64((c.processorTime() - before).Microseconds()) / float64(calls.Load())
}

// laterPage returns the median time in ms of the pages 2 to 20 of a list, which have 500 keys each.
func laterPage(c *cluster) float64 {
	const size = 500
	client := c.clients[c.leader()]
	var times []float64
	from, revision := "data/", int64(0)
	for number := range min(20, *keyCount/size) {
		var page *clientv3.GetResponse
		elapsed := timed(func() {
			page = must(client.Get(background, from, clientv3.WithRange("data0"), clientv3.WithLimit(size), clientv3.WithRev(revision)))
		})
		expect(len(page.Kvs) == size && int(page.Count) == *keyCount-number*size, "page %d has the wrong size or count", number+1)
		from = string(page.Kvs[size-1].Key) + "\x00"
		if number == 0 {
			revision = page.Header.Revision
		} else {
			times = append(times, elapsed)
		}
	}
	slices.Sort(times)
	return times[len(times)/2]
}

// deleteAll returns the peak of anonymous memory in MiB of any node, until a second after all nodes have lost the keys.
func deleteAll(c *cluster) (peak float64) {
	// raftctl refuses a write that deletes more.
	const keysMax = 1_000_000
	load(c)
	done := make(chan struct{})
	go func() {
		for first := 0; first < *keyCount; first += keysMax {
			deleteRange(c, key("data/", first), key("data/", first+keysMax))
		}
		expect(countKeys(c.clients[c.leader()], "data/") == 0, "deleted keys remain")
		time.Sleep(time.Second)
		// Not deferred: a panic would close it too, and the failed turn would give a figure.
		close(done)
	}()
	for {
		_, highest := c.anonymousMiB()
		peak = max(peak, highest)
		select {
		case <-done:
			return peak
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// deleteRange returns when all nodes have lost the keys.
func deleteRange(c *cluster, from, end string) {
	// A long deletion outlasts the server's timeout, and goes on. So the counts tell its result.
	_, err := c.clients[c.leader()].Delete(background, from, clientv3.WithRange(end))
	if !errors.Is(err, rpctypes.ErrTimeout) {
		check(err)
	}
	for _, client := range c.clients[:voters] {
		until(func() error {
			left, err := client.Get(background, from, clientv3.WithRange(end), clientv3.WithLimit(1), clientv3.WithKeysOnly())
			if err == nil && left.Count > 0 {
				time.Sleep(time.Second)
				return errors.New("deleted keys remain")
			}
			return err
		})
	}
}
