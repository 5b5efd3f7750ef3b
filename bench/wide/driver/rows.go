package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// A row measures one feature. With the unit "/s" more is better; with any other, less.
type row struct {
	Name    string `json:"name"`
	Unit    string `json:"unit"`
	measure func(*cluster) float64
}

var background = context.Background()

func rows(random *rand.Rand) []row {
	vary := func(n int) int {
		if *seed == 0 {
			return n
		}
		return int(float64(n) * (0.6 + 0.8*random.Float64()))
	}
	loop := func(name string, workers int, op operation) row {
		name = fmt.Sprintf("%s, %d in flight", name, workers)
		return row{name, "/s", func(c *cluster) float64 { return c.rate(workers, *turn, op) }}
	}
	command := func(group, job string) row {
		return row{group + ": " + job, "ms", func(c *cluster) float64 { return runCommand(c, job) }}
	}
	small, large, many, page := vary(256), vary(16_000), vary(64), vary(500)
	watchers, events, deleted := vary(1000), vary(20_000), vary(50_000)
	return []row{
		loop("write: put", 1, put(small)),
		loop("write: put", vary(16), put(small)),
		loop("write: put", vary(256), put(small)),
		{"write: put through a follower", "/s", func(c *cluster) float64 {
			return rateAt(c.clients[(c.leader()+1)%3], many, *turn, put(small))
		}},
		loop(fmt.Sprintf("write: put %d B", large), 16, put(large)),
		loop("write: read, compare and put", many, compareAndPut),
		loop("write: txn of 100 puts", 4, putHundred),
		{fmt.Sprintf("write: lease, put, revoke, %d in flight", many), "/s", func(c *cluster) float64 {
			rate := c.rate(many, *turn, leasedPut)
			expect(failedCalls.Load() > 0 || countKeys(c.clients[c.leader()], "leased/") == 0, "a key outlived its lease")
			return rate
		}},
		{"write: lock passed among 8", "/s", passLock},
		loop("read: get", 1, get()),
		loop("read: get", vary(256), get()),
		loop("read: serializable get", many, get(clientv3.WithSerializable())),
		loop(fmt.Sprintf("read: range of %d", page), 4, readRange(page)),
		{"read: all keys in pages", "ms", func(c *cluster) float64 { return listAll(c, 10*page) }},
		{"read: count all keys", "ms", countAll},
		{fmt.Sprintf("watch: 50 puts to %d watchers", watchers), "ms", func(c *cluster) float64 { return fanOut(c, watchers) }},
		{fmt.Sprintf("watch: replay %d events", events), "ms", func(c *cluster) float64 { return replay(c, events) }},
		{fmt.Sprintf("pause: delete %d keys", deleted), "ms", func(c *cluster) float64 { return deleteMany(c, deleted) }},
		command("command", "status"), command("command", "put"), command("command", "get"), command("snapshot", "backup"),
		{"memory: anonymous, each node", "MiB", func(c *cluster) float64 {
			mean, _ := c.anonymousMiB()
			return mean
		}},
		{"pause: leader gets SIGTERM", "ms", func(c *cluster) float64 { return endLeader(c, syscall.SIGTERM) }},
		{"pause: leader gets SIGKILL", "ms", func(c *cluster) float64 { return endLeader(c, syscall.SIGKILL) }},
		{"restart: a killed follower serves", "ms", restart},
	}
}

func key(prefix string, n int) string { return fmt.Sprintf("%s%08d", prefix, n) }
func anyKey() string                  { return key("data/", rand.IntN(*keyCount)) }

func value(size int) string {
	var text strings.Builder
	for text.Len() < size {
		fmt.Fprintf(&text, "%016x", rand.Uint64())
	}
	return text.String()[:size]
}

// load fills the store, unless it has its keys.
func load(c *cluster) {
	if countKeys(c.clients[c.leader()], "data/") != *keyCount {
		fill(c, "data/", *keyCount, 256, 16)
	}
}

func countKeys(client *clientv3.Client, prefix string) int {
	return int(must(client.Get(background, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())).Count)
}

func fill(c *cluster, prefix string, count, size, workers int) {
	client, text := c.clients[c.leader()], value(size)
	var group sync.WaitGroup
	for worker := range workers {
		group.Go(func() {
			for first := worker * 100; first < count; first += workers * 100 {
				var puts []clientv3.Op
				for n := first; n < min(first+100, count); n++ {
					puts = append(puts, clientv3.OpPut(key(prefix, n), text))
				}
				must(client.Txn(background).Then(puts...).Commit())
			}
		})
	}
	group.Wait()
}

// put overwrites the keys of the store with small values, and 100 other keys with large ones.
func put(size int) operation {
	text := value(size)
	var finished atomic.Int64
	return func(client *clientv3.Client, _ int) error {
		name := anyKey()
		if size > 1000 {
			name = key("large/", rand.IntN(100))
		}
		earlier := finished.Load()
		response, err := client.Put(background, name, text)
		if err == nil {
			expect(response.Header.Revision > earlier, "a put is ordered before one that had finished")
			finished.Store(response.Header.Revision)
		}
		return err
	}
}

func get(options ...clientv3.OpOption) operation {
	return func(client *clientv3.Client, _ int) error {
		name := anyKey()
		response, err := client.Get(background, name, options...)
		expect(err != nil || len(response.Kvs) == 1 && string(response.Kvs[0].Key) == name && len(response.Kvs[0].Value) > 0,
			"a get lacks its key or value")
		return err
	}
}

func compareAndPut(client *clientv3.Client, _ int) error {
	name := anyKey()
	old, err := client.Get(background, name)
	if err != nil {
		return err
	}
	response, err := client.Txn(background).If(clientv3.Compare(clientv3.ModRevision(name), "=", old.Kvs[0].ModRevision)).
		Then(clientv3.OpPut(name, string(old.Kvs[0].Value))).Else(clientv3.OpGet(name)).Commit()
	expect(err != nil || response.Succeeded || response.Responses[0].GetResponseRange().Kvs[0].ModRevision > old.Kvs[0].ModRevision,
		"a comparison failed although its key was unchanged")
	return err
}

func putHundred(client *clientv3.Client, _ int) error {
	first, text := rand.IntN(*keyCount-100), value(256)
	var puts []clientv3.Op
	for n := range 100 {
		puts = append(puts, clientv3.OpPut(key("data/", first+n), text))
	}
	response, err := client.Txn(background).Then(puts...).Commit()
	expect(err != nil || len(response.Responses) == 100, "a transaction lacks results")
	return err
}

func leasedPut(client *clientv3.Client, worker int) error {
	lease, err := client.Grant(background, 60)
	if err == nil {
		_, err = client.Put(background, key("leased/", worker), "x", clientv3.WithLease(lease.ID))
	}
	if err == nil {
		_, err = client.Revoke(background, lease.ID)
	}
	return err
}

func passLock(c *cluster) float64 {
	var locks []*concurrency.Mutex
	for range 8 {
		session := must(concurrency.NewSession(c.clients[c.leader()]))
		defer session.Close()
		locks = append(locks, concurrency.NewMutex(session, "lock"))
	}
	var latest atomic.Int64
	return c.rate(len(locks), *turn, func(_ *clientv3.Client, worker int) error {
		if err := locks[worker].Lock(background); err != nil {
			return err
		}
		// Each owner gets the lock after the previous one has deleted its key, so it sees a later revision.
		revision := locks[worker].Header().Revision
		expect(latest.Swap(revision) < revision, "a lock was passed out of order")
		return locks[worker].Unlock(background)
	})
}

func readRange(size int) operation {
	return func(client *clientv3.Client, _ int) error {
		first := rand.IntN(*keyCount - size)
		page, err := client.Get(background, key("data/", first), clientv3.WithRange(key("data/", first+size)))
		expect(err != nil || len(page.Kvs) == size, "a range has the wrong size")
		return err
	}
}

func listAll(c *cluster, size int) float64 {
	client := c.clients[c.leader()]
	return timed(func() {
		seen, revision := 0, int64(0)
		for from, more := "data/", true; more; {
			page := must(client.Get(background, from, clientv3.WithRange("data0"), clientv3.WithLimit(int64(size)), clientv3.WithRev(revision)))
			if revision == 0 {
				revision = page.Header.Revision
			}
			seen, more, from = seen+len(page.Kvs), page.More, string(page.Kvs[len(page.Kvs)-1].Key)+"\x00"
		}
		expect(seen == *keyCount, "a list has %d keys", seen)
	})
}

func countAll(c *cluster) float64 {
	client := c.clients[c.leader()]
	return timed(func() { expect(countKeys(client, "data/") == *keyCount, "a count differs") })
}

func receive(watch clientv3.WatchChan, events int) {
	for response := range watch {
		check(response.Err())
		if events -= len(response.Events); events <= 0 {
			expect(events == 0, "a watch has %d events too many", -events)
			return
		}
	}
	panic("a watch ended early")
}

func fanOut(c *cluster, watchers int) float64 {
	client := c.clients[c.leader()]
	ctx, cancel := context.WithCancel(background)
	defer cancel()
	var group sync.WaitGroup
	for range watchers {
		watch := client.Watch(ctx, "fan", clientv3.WithCreatedNotify())
		<-watch
		group.Go(func() { receive(watch, 50) })
	}
	return timed(func() {
		for range 50 {
			must(client.Put(background, "fan", value(256)))
		}
		group.Wait()
	})
}

func replay(c *cluster, events int) float64 {
	client := c.clients[c.leader()]
	from := must(client.Put(background, "mark", "")).Header.Revision
	fill(c, "replay/", events, 256, 4)
	ctx, cancel := context.WithCancel(background)
	defer cancel()
	return timed(func() { receive(client.Watch(ctx, "replay/", clientv3.WithPrefix(), clientv3.WithRev(from)), events) })
}

func deleteMany(c *cluster, count int) float64 {
	fill(c, "doomed/", count, 64, 4)
	leader := c.leader()
	gap := c.longestGap(leader, func() {
		until(func() error {
			_, err := c.clients[leader].Delete(background, "doomed/", clientv3.WithPrefix())
			return err
		})
		time.Sleep(time.Second)
	})
	expect(countKeys(c.clients[leader], "doomed/") == 0, "deleted keys remain")
	return gap
}

func runCommand(c *cluster, job string) float64 {
	defer os.Remove(backupFile())
	client := c.clients[c.leader()]
	must(client.Put(background, "cli", "earlier"))
	var output string
	elapsed := timed(func() { output = must(run(c.cli(job))) })
	switch job {
	case "status":
		expect(strings.Contains(output, endpoint(2)), "the status lacks a node")
	case "put":
		expect(string(must(client.Get(background, "cli")).Kvs[0].Value) == "value", "the command wrote nothing")
	case "get":
		expect(strings.Contains(output, "earlier"), "the command printed no value")
	case "backup":
		expect(must(os.Stat(backupFile())).Size() > int64(*keyCount), "the backup is too small")
	}
	return elapsed
}

func endLeader(c *cluster, signal syscall.Signal) float64 {
	leader := c.leader()
	gap := c.longestGap((leader+1)%3, func() { c.signalNode(leader, signal) })
	c.startNode(leader)
	c.awaitNode(leader)
	time.Sleep(time.Second)
	return gap
}

func restart(c *cluster) float64 {
	follower := (c.leader() + 1) % 3
	c.signalNode(follower, syscall.SIGKILL)
	return timed(func() {
		c.startNode(follower)
		c.awaitNode(follower)
	})
}
