package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// A cluster has three voters. The spare node follows them, and runs only while it is added and removed.
const voters, spare = 3, 3

// A cluster is three processes of one system on loopback, with default settings.
type cluster struct {
	node      func(i int) *exec.Cmd
	bootstrap func()
	// cli returns this system's command for "status", "put", "get", "backup" or "verify".
	cli func(job string) *exec.Cmd
	// restore returns the commands that restore the backup, and restored the node that serves it at the spare address.
	restore   func() []*exec.Cmd
	restored  func() *exec.Cmd
	transfer  func(from, to int) *exec.Cmd
	spareID   int
	processes [voters + 1]*exec.Cmd
	clients   [voters + 1]*clientv3.Client
}

func endpoint(i int) string       { return fmt.Sprint("127.0.0.1:", *basePort+i) }
func peerAddress(i int) string    { return endpoint(voters + 1 + i) }
func certFile(name string) string { return filepath.Join(*certs, name+".pem") }
func backupFile() string          { return filepath.Join(*folder, "backup") }

func newCluster() *cluster {
	// The load must never reach a server that another program has started.
	for i := range 2 * (voters + 1) {
		check(must(net.Listen("tcp", endpoint(i))).Close())
	}
	check(os.MkdirAll(*folder, 0o700))
	if *checkout == "" {
		return newEtcd()
	}
	return newRaftctl()
}

func newRaftctl() *cluster {
	c := &cluster{}
	endpoints := strings.Join([]string{endpoint(0), endpoint(1), endpoint(2)}, ",")
	raftctl := func(args ...string) *exec.Cmd {
		cmd := exec.Command(filepath.Join(*checkout, "bin/raftctl.js"), args...)
		cmd.Env = append(os.Environ(), "RAFTCTL_ENDPOINTS="+endpoints)
		return cmd
	}
	c.node = func(i int) *exec.Cmd {
		cmd := raftctl("node", "start", "--id", strconv.Itoa(c.id(i)), "--data-dir", c.dataDir(i), "--listen", endpoint(i))
		if *certs != "" {
			name := fmt.Sprint("node-", c.id(i))
			cmd.Args = append(cmd.Args, "--tls-ca", certFile("ca"), "--tls-cert", certFile(name), "--tls-key", certFile(name+"-key"))
		}
		if *nodeOptions != "" {
			cmd.Env = append(cmd.Env, "NODE_OPTIONS="+*nodeOptions)
		}
		return cmd
	}
	c.bootstrap = func() {
		args := []string{"cluster", "bootstrap", "--name", "wide"}
		for i := range voters {
			args = append(args, "--peer", fmt.Sprint(c.id(i), "=", endpoint(i)))
		}
		if *certs != "" {
			args = append(args, "--cacert", certFile("ca"), "--cert", certFile("bench"), "--key", certFile("bench-key"))
		}
		until(func() error {
			_, err := run(raftctl(args...))
			return err
		})
	}
	c.cli = func(job string) *exec.Cmd {
		return raftctl(map[string][]string{
			"status": {"status"},
			"put":    {"kv", "put", "cli", "value"},
			"get":    {"kv", "get", "cli"},
			"backup": {"snapshot", "save", backupFile()},
			"verify": {"cluster", "verify"},
		}[job]...)
	}
	c.transfer = func(_, to int) *exec.Cmd { return raftctl("leader", "transfer", strconv.Itoa(c.id(to))) }
	c.restored = func() *exec.Cmd {
		return raftctl("node", "start", "--id", "1", "--data-dir", restoredDir(), "--listen", endpoint(spare))
	}
	c.restore = func() []*exec.Cmd {
		return []*exec.Cmd{
			raftctl("snapshot", "restore", "plan", backupFile(), "--name", "copy", "--peer", "1="+endpoint(spare),
				"--out", planFile(), "--confirm", "copy"),
			raftctl("snapshot", "restore", "apply", planFile(), "--snapshot", backupFile(), "--id", "1",
				"--data-dir", restoredDir(), "--confirm", "copy"),
		}
	}
	return c
}

func newEtcd() *cluster {
	c := &cluster{bootstrap: func() {}}
	scheme := "http://"
	if *certs != "" {
		scheme = "https://"
	}
	c.node = func(i int) *exec.Cmd {
		var members []string
		for other := range max(voters, i+1) {
			members = append(members, fmt.Sprint("e", c.id(other), "=", scheme, peerAddress(other)))
		}
		client, peer := scheme+endpoint(i), scheme+peerAddress(i)
		cmd := exec.Command(*etcd, "--name", fmt.Sprint("e", c.id(i)), "--data-dir", c.dataDir(i),
			"--listen-client-urls", client, "--advertise-client-urls", client,
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
			"--initial-cluster", strings.Join(members, ","),
			"--quota-backend-bytes", "8000000000", "--log-level", "error")
		if i == spare {
			cmd.Args = append(cmd.Args, "--initial-cluster-state", "existing")
		}
		if *certs != "" {
			name := fmt.Sprint("node-", c.id(i))
			for _, side := range []string{"--", "--peer-"} {
				cmd.Args = append(cmd.Args, side+"client-cert-auth", side+"trusted-ca-file", certFile("ca"),
					side+"cert-file", certFile(name), side+"key-file", certFile(name+"-key"))
			}
		}
		return cmd
	}
	c.cli = func(job string) *exec.Cmd {
		return exec.Command(*etcdctl, append([]string{"--endpoints", endpoint(c.leader())}, map[string][]string{
			"status": {"endpoint", "status", "--cluster"},
			"put":    {"put", "cli", "value"},
			"get":    {"get", "cli"},
			"backup": {"snapshot", "save", backupFile()},
			"verify": {"endpoint", "hashkv", "--cluster", "--command-timeout", "5m"},
		}[job]...)...)
	}
	c.transfer = func(from, to int) *exec.Cmd {
		id := must(c.clients[to].Status(context.Background(), endpoint(to))).Header.MemberId
		return exec.Command(*etcdctl, "--endpoints", endpoint(from), "move-leader", strconv.FormatUint(id, 16))
	}
	c.restored = func() *exec.Cmd {
		client := scheme + endpoint(spare)
		return exec.Command(*etcd, "--data-dir", restoredDir(), "--listen-client-urls", client, "--advertise-client-urls", client,
			"--listen-peer-urls", scheme+peerAddress(spare), "--quota-backend-bytes", "8000000000", "--log-level", "error")
	}
	c.restore = func() []*exec.Cmd {
		etcdutl := filepath.Join(filepath.Dir(*etcdctl), "etcdutl")
		return []*exec.Cmd{exec.Command(etcdutl, "snapshot", "restore", backupFile(), "--data-dir", restoredDir())}
	}
	return c
}

// run returns the output of a command. An error includes it.
func run(cmd *exec.Cmd) (string, error) {
	output, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, output)
	}
	return string(output), err
}

func (c *cluster) id(i int) int {
	if i == spare {
		return c.spareID
	}
	return i + 1
}

func (c *cluster) dataDir(i int) string { return filepath.Join(*folder, strconv.Itoa(c.id(i))) }

// start starts the voters that do not run, and forms the cluster if it is new.
func (c *cluster) start() {
	_, err := os.Stat(c.dataDir(0))
	for i, process := range c.processes[:voters] {
		if process == nil {
			c.startNode(i)
		}
	}
	if os.IsNotExist(err) {
		c.bootstrap()
	}
	for i := range voters {
		c.awaitNode(i)
	}
}

func (c *cluster) startNode(i int) { c.startProcess(i, c.node(i)) }

func (c *cluster) startProcess(i int, cmd *exec.Cmd) {
	c.processes[i] = cmd
	c.processes[i].SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	// The nodes hold our stdout open, so that its end tells the caller that all of them have exited.
	c.processes[i].ExtraFiles = []*os.File{os.Stdout}
	check(c.processes[i].Start())
}

func (c *cluster) startSpare(id int) {
	c.spareID = id
	c.startNode(spare)
}

// awaitNode connects anew, so that the client's reconnection delay is not measured.
func (c *cluster) awaitNode(i int) {
	config := clientv3.Config{Endpoints: []string{endpoint(i)}, Logger: zap.NewNop()}
	if *certs != "" {
		pair := must(tls.LoadX509KeyPair(certFile("bench"), certFile("bench-key")))
		config.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
		config.TLS.RootCAs.AppendCertsFromPEM(must(os.ReadFile(certFile("ca"))))
	}
	until(func() error {
		if c.clients[i] != nil {
			c.clients[i].Close()
		}
		c.clients[i] = must(clientv3.New(config))
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		defer cancel()
		_, err := c.clients[i].Get(ctx, "ready")
		return err
	})
}

func (c *cluster) signalNode(i int, signal syscall.Signal) {
	check(c.processes[i].Process.Signal(signal))
	_ = c.processes[i].Wait()
	c.processes[i] = nil
}

func (c *cluster) leader() (leader int) {
	until(func() error {
		for i, client := range c.clients[:voters] {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			status, err := client.Status(ctx, endpoint(i))
			cancel()
			if err == nil && status.Leader == status.Header.MemberId {
				leader = i
				return nil
			}
		}
		return fmt.Errorf("no leader")
	})
	return leader
}

type nodeFacts struct {
	ID      int    `json:"id"`
	Address string `json:"address"`
	DataDir string `json:"dataDir"`
	Leads   bool   `json:"leads"`
	// ProcessID is absent if the driver does not run the node.
	ProcessID int `json:"processId,omitempty"`
}

func (c *cluster) describe() (nodes []nodeFacts) {
	leader := c.leader()
	for i, process := range c.processes[:voters] {
		facts := nodeFacts{ID: c.id(i), Address: endpoint(i), DataDir: c.dataDir(i), Leads: i == leader}
		if process != nil {
			facts.ProcessID = process.Process.Pid
		}
		nodes = append(nodes, facts)
	}
	return nodes
}

func until(try func() error) {
	deadline := time.Now().Add(2 * time.Minute)
	for err := try(); err != nil; err = try() {
		if time.Now().After(deadline) {
			panic(err)
		}
		time.Sleep(10 * time.Millisecond)
	}
}
