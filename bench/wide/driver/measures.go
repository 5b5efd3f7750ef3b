package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// An operation is one call, or one short sequence of calls.
type operation func(client *clientv3.Client, worker int) error

func (c *cluster) rate(workers int, length time.Duration, op operation) float64 {
	return rateAt(c.clients[c.leader()], workers, length, op)
}

// failedCalls counts the operations that failed during the current order.
var failedCalls atomic.Int64

// rateAt runs a closed loop, and returns the operations per second after the first quarter of the time.
func rateAt(client *clientv3.Client, workers int, length time.Duration, op operation) float64 {
	var done atomic.Int64
	var stop atomic.Bool
	var failure atomic.Pointer[error]
	var group sync.WaitGroup
	for worker := range workers {
		group.Go(func() {
			for !stop.Load() {
				if err := op(client, worker); err != nil {
					failedCalls.Add(1)
					failure.Store(&err)
					time.Sleep(100 * time.Millisecond)
				} else {
					done.Add(1)
				}
			}
		})
	}
	time.Sleep(length / 4)
	before, start := done.Load(), time.Now()
	time.Sleep(length * 3 / 4)
	rate := float64(done.Load()-before) / time.Since(start).Seconds()
	stop.Store(true)
	group.Wait()
	if err := failure.Load(); err != nil && rate == 0 {
		panic(*err)
	}
	return rate
}

// longestGap returns the longest time in ms without a successful write through the node while `event` runs.
func (c *cluster) longestGap(node int, event func()) float64 {
	var stop atomic.Bool
	result := make(chan time.Duration)
	go func() {
		var longest time.Duration
		var revision int64
		for last := time.Now(); ; time.Sleep(2 * time.Millisecond) {
			wasStopped := stop.Load()
			ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
			response, err := c.clients[node].Put(ctx, "gap", "x")
			cancel()
			if err == nil {
				longest, last = max(longest, time.Since(last)), time.Now()
				expect(response.Header.Revision > revision, "the revision %d was used again", response.Header.Revision)
				revision = response.Header.Revision
				if wasStopped {
					result <- longest
					return
				}
			}
		}
	}()
	time.Sleep(200 * time.Millisecond)
	event()
	stop.Store(true)
	return milliseconds(<-result)
}

var anonymousLine = regexp.MustCompile(`RssAnon:\s*(\d+)`)

// anonymousMiB returns the mean and the highest anonymous memory of the voters.
func (c *cluster) anonymousMiB() (mean, highest float64) {
	for _, process := range c.processes[:voters] {
		match := anonymousLine.FindSubmatch(must(os.ReadFile(fmt.Sprintf("/proc/%d/status", process.Process.Pid))))
		expect(match != nil, "a node has exited")
		size := must(strconv.ParseFloat(string(match[1]), 64)) / 1024
		mean, highest = mean+size/voters, max(highest, size)
	}
	return mean, highest
}

// processorTime returns the user and system time of all voters. Linux counts it in hundredths of a second.
func (c *cluster) processorTime() (sum time.Duration) {
	for _, process := range c.processes[:voters] {
		stat := string(must(os.ReadFile(fmt.Sprintf("/proc/%d/stat", process.Process.Pid))))
		for _, ticks := range strings.Fields(stat[strings.LastIndex(stat, ")")+1:])[11:13] {
			sum += time.Duration(must(strconv.Atoi(ticks))) * 10 * time.Millisecond
		}
	}
	return sum
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func timed(work func()) float64 {
	start := time.Now()
	work()
	return milliseconds(time.Since(start))
}
