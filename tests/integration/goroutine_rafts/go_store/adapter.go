// This program connects the Raft of this folder to raft-ref. `--option bug=NAME` turns on one bug, each
// of which models a public report. `--option sizes=production` gives pages and segments their usual sizes.
package main

import (
	"context"
	"fmt"
	"slices"

	"raftref/goroutines"
)

// bug is the name of the bug that is on, or "" for the correct Raft. Search for a name to find its branch.
var bug string

var bugs = []string{
	"", "page-skips-entry", "read-before-noop", "snapshot-replaced", "log-reset-first", "appender-dies",
	"no-call-timeout", "forward-after-cut", "index-reused", "segment-start", "torn-tail-kept",
}

func main() {
	goroutines.Main(goroutines.Config{
		ElectionTimeout: maxElectionTimeout,
		Spares:          2,
		DiskFaults: goroutines.WriteErrors | goroutines.SyncErrors | goroutines.ReadErrors | goroutines.ReorderedWrites |
			goroutines.BadRecords,
	}, start)
}

func start(s *goroutines.Server) (goroutines.Raft, error) {
	if bug = s.Options["bug"]; !slices.Contains(bugs, bug) {
		return goroutines.Raft{}, fmt.Errorf("no bug is called %q", bug)
	}
	switch sizes := s.Options["sizes"]; sizes {
	case "":
	case "production":
		pageBytes, segmentEntries = 16<<10, 1024
	default:
		return goroutines.Raft{}, fmt.Errorf("no sizes are called %q", sizes)
	}
	n, err := Start(Settings{
		ID: s.ID, Members: s.Members, Address: s.Address, Dir: s.Dir, SnapshotEvery: s.SnapshotThreshold(),
		OnApply:   func(index int, operation Operation) { s.ApplyAt(index, operation) },
		OnRestore: func(index int) { s.RestoreAt(index) },
	})
	return goroutines.Raft{
		Write: func(ctx context.Context, c goroutines.Command) error {
			return n.Write(ctx, Operation{Key: c.Key, Value: c.Value})
		},
		Read:         n.Read,
		Local:        n.Local,
		AddServer:    func(ctx context.Context, id int) error { return n.ChangeMember(ctx, id, true) },
		RemoveServer: func(ctx context.Context, id int) error { return n.ChangeMember(ctx, id, false) },
		State: func() goroutines.State {
			n.mu.Lock()
			defer n.mu.Unlock()
			return goroutines.State{
				Term: n.term, VotedFor: n.votedFor, Role: n.role, Commit: n.commitIndex,
				Log: n.log.entries, FirstIndex: n.log.base + 1,
			}
		},
	}, err
}
