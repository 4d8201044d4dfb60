// Servers of hashicorp's Raft in one process, under faults, and a trace of what they do.
package main

import (
	"flag"
	"fmt"
	"math/rand"
	"os"
	"strings"
)

// Bugs to be switched on. Each is one condition in one place.
const (
	forgottenVote = "forgotten-vote" // a restart loses the vote
	lostEntry     = "lost-entry"     // a restart loses the last entry of the log
	freeVotes     = "free-votes"     // whoever asks for a vote gets it
	falseAcks     = "false-acks"     // entries are acknowledged even if they were not stored
	earlyCommits  = "early-commits"  // a leader says that whatever it sends is committed
)

var bugs = []string{forgottenVote, lostEntry, freeVotes, falseAcks, earlyCommits}

// bug is the one that is switched on, if any.
var bug string

// slowDisks lets leaders crash, and the disk of each new leader take up to 400 ms for its first entry.
// This finds a bug of the library itself; see docs/findings.
var slowDisks bool

// snapshotThreshold is the number of new entries after which a server takes a snapshot; 0 for never.
var snapshotThreshold uint64

// oldSnapshots lets a snapshot arrive even if the receiver's log already reaches it. This finds
// another bug of the library.
var oldSnapshots bool

// changes lets an operator add, demote and remove servers.
var changes bool

func fail(err error) {
	fmt.Fprintln(os.Stderr, "error:", err)
	os.Exit(1)
}

// readBug is the option that switches on a bug.
func readBug(name string) error {
	for _, known := range bugs {
		if name == known {
			bug = name
			return nil
		}
	}
	return fmt.Errorf("there are %s", strings.Join(bugs, ", "))
}

func main() {
	seed := flag.Int64("seed", 1, "chooses faults and delays; still, no two runs are the same")
	lines := flag.Int("lines", 20000, "length of the trace")
	out := flag.String("out", "", "file for the trace (default standard output)")
	flag.Func("bug", "one of "+strings.Join(bugs, ", "), readBug)
	flag.BoolVar(&slowDisks, "slow-disks", false, "let leaders crash, and the disks of new ones be slow")
	flag.Uint64Var(&snapshotThreshold, "snapshot-threshold", 0, "take a snapshot after so many entries")
	flag.BoolVar(&oldSnapshots, "old-snapshots", false, "also deliver snapshots that a log already reaches")
	flag.BoolVar(&changes, "changes", false, "begin with one voter of four servers, and change the members")
	flag.Parse()
	if *lines < 1 || flag.NArg() > 0 {
		flag.Usage()
		os.Exit(2)
	}
	rand.Seed(*seed)
	file := os.Stdout
	if *out != "" {
		var err error
		if file, err = os.Create(*out); err != nil {
			fail(err)
		}
	}
	names, voters := []string{"a", "b", "c"}, 3
	if changes {
		names, voters = append(names, "d"), 1
	}
	t := newTrace(file, *lines, names[:voters], names[voters:])
	c, err := startCluster(names, voters, t)
	if err != nil {
		fail(err)
	}
	if changes {
		go c.operator()
	}
	if slowDisks {
		go c.crashLeaders()
	} else {
		go c.partition()
		go c.restart()
	}
	for _, name := range []string{"x", "y", "z"} {
		go c.client(name)
	}
	<-t.full
	if err := file.Close(); err != nil {
		fail(err)
	}
}
