package main

import (
	"os"
	"path/filepath"
	"strings"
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

// restoreBackup times the commands that turn a new backup into the data directory of one member.
func restoreBackup(c *cluster) float64 {
	defer os.Remove(backupFile())
	defer os.Remove(planFile())
	defer os.RemoveAll(restoredDir())
	must(run(c.cli("backup")))
	elapsed := timed(func() {
		for _, cmd := range c.restore() {
			must(run(cmd))
		}
	})
	expect(must(os.Stat(filepath.Join(restoredDir(), c.database))).Size() > int64(*keyCount), "the database is too small")
	return elapsed
}
