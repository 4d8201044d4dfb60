// This program connects the store to raft-ref's kit for goroutines.
package main

import (
	"context"

	"matrix/raft"
	"raftref/goroutines"
)

func main() {
	goroutines.Main(goroutines.Config{ElectionTimeout: raft.ElectionTimeout, Without: goroutines.Snapshots}, start)
}

func start(s *goroutines.Server) (goroutines.Raft, error) {
	addresses := map[int]string{}
	for _, id := range s.Members {
		addresses[id] = s.Address(id)
	}
	n, err := raft.Start(raft.Settings{
		Style: raft.StyleOf(s.Options["traits"]), Bug: s.Options["bug"], ID: s.ID, Addresses: addresses, Dir: s.Dir,
		OnApply: func(index int, entry raft.Entry) { s.ApplyAt(index, entry) },
	})
	return goroutines.Raft{
		Write: func(ctx context.Context, c goroutines.Command) error { return n.Write(ctx, c.Key, c.Value) },
		Read:  n.Read,
		State: func() goroutines.State {
			state := n.State()
			return goroutines.State{
				Term: state.Term, VotedFor: state.VotedFor, Role: state.Role, Commit: state.Commit, Log: state.Log, FirstIndex: 1,
			}
		},
	}, err
}
