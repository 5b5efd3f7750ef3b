// Runs transactions, a mutex and an election of etcd's Go client while leaders are killed: first on raftctl, and then
// on etcd. Porcupine checks the histories. See docs/internals/testing.md.
package main

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	// Longer than etcd's own limit of 7 s, so that the errors are those of the servers.
	callTimeout = 20 * time.Second
	waitTimeout = 2 * time.Minute
)

type worker struct {
	node    *node
	history *history
	step    step
	// The start of its last successful step.
	succeeded atomic.Int64
}

// A trial is the run on one cluster.
type trial struct {
	pairs, locks, elections history
	workers                 []*worker
	stopping                atomic.Bool

	mutex sync.Mutex
	// Of clients whose node was up during the whole step.
	errors map[string]int
	// The slowest of their transactions, for each kill.
	pauses       []time.Duration
	killedErrors int
	lostOwners   int
}

func main() {
	raftctl := flag.String("raftctl", "raftctl", "the raftctl program")
	port := flag.Int("port", 7401, "the first of nine free ports")
	kills := flag.Uint("kills", 5, "how often the leader is killed")
	flag.Parse()
	dir := must(os.MkdirTemp("", "raftctl-go-"))
	fmt.Println("a failure leaves logs in", dir)
	ours := run(raftctlCluster(*raftctl, dir, *port), max(*kills, 1))
	holds := ours.report() && len(ours.errors) == 0
	if !run(etcdCluster("etcd", dir, *port+3), max(*kills, 1)).report() || !holds {
		fmt.Println("FAILED")
		os.Exit(1)
	}
	os.RemoveAll(dir)
}

func run(c *cluster, kills uint) *trial {
	fmt.Printf("%s, %d kills of the leader\n", c.name, kills)
	defer c.stop()
	c.start()
	first := c.nodes[0].client
	must(first.Txn(first.Ctx()).Then(putBoth(firstValue)...).Commit())
	t := &trial{
		pairs:     history{name: "transactions", model: pairModel},
		locks:     history{name: "mutex", model: ownerModel},
		elections: history{name: "election", model: ownerModel},
		errors:    map[string]int{},
	}
	for _, n := range c.nodes {
		t.workers = append(t.workers,
			&worker{node: n, history: &t.pairs, step: transactions(n.client, &t.pairs)},
			&worker{node: n, history: &t.pairs, step: transactions(n.client, &t.pairs)},
			&worker{node: n, history: &t.locks, step: owning(n.client, &t.locks, lock)},
			&worker{node: n, history: &t.elections, step: owning(n.client, &t.elections, elect)})
	}
	var running sync.WaitGroup
	for _, w := range t.workers {
		running.Go(func() { t.work(w) })
	}
	for range kills {
		time.Sleep(time.Second + rand.N(time.Second))
		t.killAndRestart(c.leader())
	}
	t.stopping.Store(true)
	running.Wait()
	t.pairs.dropUnseenSwaps()
	return t
}

func (t *trial) killAndRestart(leader *node) {
	t.mutex.Lock()
	t.pauses = append(t.pauses, 0)
	t.mutex.Unlock()
	leader.epoch.Add(1)
	leader.kill()
	t.awaitProgress(func(w *worker) bool { return w.node != leader && w.history == &t.pairs })
	leader.start()
	until("the restarted node", leader.serves)
	leader.epoch.Add(1)
	t.awaitProgress(func(*worker) bool { return true })
}

func (t *trial) awaitProgress(matters func(*worker) bool) {
	since := now()
	for _, w := range t.workers {
		until(w.history.name+" on "+w.node.address, func() bool { return !matters(w) || w.succeeded.Load() > since })
	}
}

func (t *trial) work(w *worker) {
	for ; !t.stopping.Load(); time.Sleep(rand.N(20 * time.Millisecond)) {
		epoch, call := w.node.epoch.Load(), now()
		err := w.step()
		survived := epoch%2 == 0 && epoch == w.node.epoch.Load()
		t.mutex.Lock()
		switch {
		case err == nil:
			w.succeeded.Store(call)
		case errors.Is(err, errNotOwner), errors.Is(err, concurrency.ErrElectionNotLeader):
			t.lostOwners++
		case survived:
			t.errors[w.history.name+": "+err.Error()]++
		default:
			t.killedErrors++
		}
		if last := len(t.pauses) - 1; last >= 0 && survived && w.history == &t.pairs {
			t.pauses[last] = max(t.pauses[last], time.Duration(now()-call))
		}
		t.mutex.Unlock()
	}
}

// report prints the results, and returns whether the histories are correct.
func (t *trial) report() bool {
	correct := t.lostOwners == 0
	if !correct {
		fmt.Printf("  %d owners lost their key\n", t.lostOwners)
	}
	for _, h := range []*history{&t.pairs, &t.locks, &t.elections} {
		verdict := "linearizable"
		if result := h.check(); result != porcupine.Ok {
			verdict, correct = fmt.Sprint("porcupine says ", result), false
		} else if !h.noticesStaleAnswer() {
			verdict, correct = "a forged answer was not noticed", false
		}
		fmt.Printf("  %-12s %6d operations, %s\n", h.name, len(h.operations), verdict)
	}
	slices.Sort(t.pauses)
	fmt.Printf("  pause: median %.1f s, longest %.1f s\n", t.pauses[len(t.pauses)/2].Seconds(), slices.Max(t.pauses).Seconds())
	total := 0
	for _, count := range t.errors {
		total += count
	}
	fmt.Printf("  errors: %d at the killed node, %d at the surviving nodes\n", t.killedErrors, total)
	for _, text := range slices.Sorted(maps.Keys(t.errors)) {
		fmt.Printf("  %4d  %s\n", t.errors[text], text)
	}
	return correct
}
