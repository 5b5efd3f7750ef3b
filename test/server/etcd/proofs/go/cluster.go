package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// A node is a process, with a client that knows only this node.
type node struct {
	address string
	command []string
	logPath string
	process *exec.Cmd
	client  *clientv3.Client
	// Rises at a kill, and when the node serves again. So it is odd while the node is down.
	epoch atomic.Int64
}

type cluster struct {
	name      string
	nodes     []*node
	bootstrap []string
}

func address(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }

func raftctlCluster(program, dir string, port int) *cluster {
	c := &cluster{name: "raftctl", bootstrap: []string{program, "cluster", "bootstrap", "--timeout", waitTimeout.String()}}
	for i := range 3 {
		id, listen := fmt.Sprint(i+1), address(port+i)
		data := filepath.Join(dir, "raftctl-"+id)
		c.add(listen, data, program, "node", "start", "--id", id, "--listen", listen)
		c.bootstrap = append(c.bootstrap, "--peer", id+"="+listen)
	}
	return c
}

func etcdCluster(program, dir string, port int) *cluster {
	c := &cluster{name: "etcd"}
	var peers []string
	for i := range 3 {
		peers = append(peers, fmt.Sprintf("etcd-%d=http://%s", i+1, address(port+3+i)))
	}
	for i := range 3 {
		name, peer, _ := strings.Cut(peers[i], "=")
		url := "http://" + address(port+i)
		c.add(address(port+i), filepath.Join(dir, name), program, "--name", name,
			"--initial-cluster", strings.Join(peers, ","),
			"--listen-client-urls", url, "--advertise-client-urls", url,
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer)
	}
	return c
}

func (c *cluster) add(address, data string, command ...string) {
	client := must(clientv3.New(clientv3.Config{Endpoints: []string{address}, Logger: zap.NewNop()}))
	command = append(command, "--data-dir", data)
	c.nodes = append(c.nodes, &node{address: address, command: command, logPath: data + ".log", client: client})
}

func (c *cluster) start() {
	for _, n := range c.nodes {
		n.start()
	}
	if c.bootstrap != nil {
		// The command waits for the nodes to start.
		if output, err := exec.Command(c.bootstrap[0], c.bootstrap[1:]...).CombinedOutput(); err != nil {
			panic(fmt.Sprintf("the bootstrap has failed: %v\n%s", err, output))
		}
	}
	for _, n := range c.nodes {
		until("the first read", n.serves)
	}
}

func (c *cluster) stop() {
	for _, n := range c.nodes {
		n.client.Close()
		n.kill()
	}
}

func (c *cluster) leader() (leader *node) {
	until("a leader", func() bool {
		for _, n := range c.nodes {
			ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
			status, err := n.client.Status(ctx, n.address)
			cancel()
			if err == nil && status.Leader == status.Header.MemberId {
				leader = n
			}
		}
		return leader != nil
	})
	return leader
}

func (n *node) start() {
	log := must(os.OpenFile(n.logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))
	defer log.Close()
	process := exec.Command(n.command[0], n.command[1:]...)
	process.Stdout, process.Stderr = log, log
	n.process = must(process, process.Start())
}

// kill sends SIGKILL.
func (n *node) kill() {
	if n.process != nil {
		n.process.Process.Kill()
		n.process.Wait()
	}
}

func (n *node) serves() bool {
	n.client.ActiveConnection().ResetConnectBackoff()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_, err := n.client.Get(ctx, "ready")
	return err == nil
}

func until(what string, holds func() bool) {
	for end := time.Now().Add(waitTimeout); !holds(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			panic("timed out waiting for " + what)
		}
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
