// The driver of `npm run bench -- wide` runs one cluster, and measures it with etcd's Go client.
//
// It reads orders from stdin, and answers each on stdout, as lines of JSON. It ends with stdin, and its nodes end with
// it. An error or a wrong result is a panic: the caller reports it, and starts a new driver on the same data.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"syscall"
	"time"
)

var (
	list        = flag.Bool("list", false, "print the rows, and exit")
	checkout    = flag.String("checkout", "", "a built checkout of raftctl; without it, the cluster is etcd")
	etcd        = flag.String("etcd", "etcd", "the program of etcd")
	etcdctl     = flag.String("etcdctl", "etcdctl", "the program of etcdctl")
	folder      = flag.String("dir", "", "the folder for the data")
	certs       = flag.String("certs", "", "a folder of `raftctl certs create`, for mutual TLS")
	nodeOptions = flag.String("node-options", "", "NODE_OPTIONS for the nodes")
	basePort    = flag.Int("port", 0, "the first of 8 ports on 127.0.0.1")
	turn        = flag.Duration("turn", 2*time.Second, "length of a turn")
	warmUp      = flag.Duration("warm", 10*time.Second, "length of the warm-up")
	keyCount    = flag.Int("keys", 100_000, "keys in the store")
	seed        = flag.Uint64("seed", 0, "unless it is 0, varies the sizes and the concurrency")
)

// An order names a row, or a job of `carryOut`.
type order struct {
	Job      string
	InFlight int
	// Node is the position of a node, and ID is its id if it is the spare one.
	Node, ID int
}

type answer struct {
	Figure      float64 `json:"figure"`
	FailedCalls int64   `json:"failedCalls"`
	// Nodes is set only by the job "describe".
	Nodes []nodeFacts `json:"nodes,omitempty"`
}

func main() {
	flag.Parse()
	output := json.NewEncoder(os.Stdout)
	all := rows(rand.New(rand.NewPCG(*seed, 1)))
	if *list {
		check(output.Encode(all))
		return
	}
	orders := make(chan order)
	go func() {
		for input := json.NewDecoder(os.Stdin); ; {
			var next order
			if input.Decode(&next) != nil {
				os.Exit(0)
			}
			orders <- next
		}
	}()
	c := newCluster()
	for next := range orders {
		var result answer
		if at := slices.IndexFunc(all, func(r row) bool { return r.Name == next.Job }); at >= 0 {
			result.Figure = all[at].measure(c)
		} else {
			result = carryOut(c, next)
		}
		result.FailedCalls = failedCalls.Swap(0)
		check(output.Encode(result))
	}
}

func carryOut(c *cluster, o order) (result answer) {
	switch o.Job {
	case "start":
		c.start()
		load(c)
	case "warm up":
		c.rate(64, *warmUp, put(256))
	case "describe":
		result.Nodes = c.describe()
	case "start spare":
		c.startSpare(o.ID)
	case "await spare":
		c.awaitNode(spare)
	case "kill spare":
		c.signalNode(spare, syscall.SIGKILL)
	case "stop node":
		c.signalNode(o.Node, syscall.SIGTERM)
	case "put":
		result.Figure = c.rate(o.InFlight, *turn, put(256))
	case "get":
		result.Figure = c.rate(o.InFlight, *turn, get())
	case "put cost":
		result.Figure = processorCost(c, o.InFlight, put(256))
	case "get cost":
		result.Figure = processorCost(c, o.InFlight, get())
	case "later page":
		result.Figure = laterPage(c)
	case "verify":
		result.Figure = compareMembers(c)
	case "backup pause":
		result.Figure = pauseDuringBackup(c)
	case "transfer pause":
		result.Figure = pauseDuringTransfer(c)
	case "restore":
		result.Figure = restoreBackup(c)
	case "delete all":
		result.Figure = deleteAll(c)
	default:
		panic("no such job: " + o.Job)
	}
	return result
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func expect(holds bool, format string, args ...any) {
	if !holds {
		panic("wrong result: " + fmt.Sprintf(format, args...))
	}
}
