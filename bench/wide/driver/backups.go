package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

func restoredDir() string { return filepath.Join(*folder, "restored") }
func planFile() string    { return filepath.Join(*folder, "restore.json") }

// compareMembers times the command that hashes the data of all members.
func compareMembers(c *cluster) float64 {
	var output string
	elapsed := timed(func() { output = must(run(c.cli("verify"))) })
	expect(strings.Count(output, "\n") >= voters, "a member was not hashed: %s", output)
	return elapsed
}

// pauseDuringBackup returns the longest time in which a writer at the source of a backup had no success.
func pauseDuringBackup(c *cluster) float64 {
	defer os.Remove(backupFile())
	return c.longestGap(c.leader(), func() { must(run(c.cli("backup"))) })
}

// pauseDuringTransfer returns the same for a writer at the third node, while a command moves the leadership.
func pauseDuringTransfer(c *cluster) float64 {
	leader := c.leader()
	target := (leader + 1) % voters
	gap := c.longestGap((leader+2)%voters, func() { must(run(c.transfer(leader, target))) })
	expect(c.leader() == target, "the leadership has not moved")
	return gap
}

// restoreBackup times the way from a new backup to the first read of a cluster of one member.
func restoreBackup(c *cluster) float64 {
	defer os.Remove(backupFile())
	defer os.Remove(planFile())
	defer os.RemoveAll(restoredDir())
	must(run(c.cli("backup")))
	elapsed := timed(func() {
		for _, cmd := range c.restore() {
			must(run(cmd))
		}
		c.startProcess(spare, c.restored())
		c.awaitNode(spare)
	})
	expect(countKeys(c.clients[spare], "data/") == *keyCount, "the restored cluster lacks keys")
	c.signalNode(spare, syscall.SIGKILL)
	return elapsed
}
