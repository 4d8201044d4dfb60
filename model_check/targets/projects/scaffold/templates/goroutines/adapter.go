// This program connects a Raft to raft-ref. Replace the calls of example.go by those of your Raft.
//
// Each server runs in a process of its own, with its real goroutines, sockets and files. raft-ref
// supplies the clock, the network and the disk, and injects the faults.
package main

import (
	"context"

	"raftref/goroutines"
)

func main() {
	// ElectionTimeout is the longest one. Config can also set fixed addresses, or ids from 0.
	goroutines.Main(goroutines.Config{ElectionTimeout: maxElectionTimeout}, start)
}

// start starts one server, at first and after each crash. Its files belong in s.Dir. If your Raft's
// start never returns, call it in a goroutine.
func start(s *goroutines.Server) (goroutines.Raft, error) {
	// Optional: report each applied command, in any encoding. Without an index, call s.Apply.
	onApply := func(index int, operation Operation) { s.ApplyAt(index, operation) }

	node, err := Start(s.ID, s.Addresses(s.Members), s.Dir, onApply)
	return goroutines.Raft{
		// Write returns nil only if the command is committed. If your Raft's call does not wait for
		// that, set Propose instead. c.String() is the command as one text.
		Write: func(ctx context.Context, c goroutines.Command) error {
			_, err := node.Execute(ctx, Operation{Key: c.Key, Value: c.Value})
			return err
		},
		// Optional: a read that claims to be linearizable. A key without a value gives "" and nil.
		Read: func(ctx context.Context, key string) (string, error) {
			return node.Execute(ctx, Operation{Key: key})
		},
		// Optional, as is each part. goroutines.Field(node, "term") reads a private field of another
		// package, and needs no lock.
		State: func() goroutines.State {
			node.mu.Lock()
			defer node.mu.Unlock()
			return goroutines.State{
				Term: node.term, VotedFor: node.votedFor, Role: node.role, Commit: node.commitIndex,
				Log: node.log, FirstIndex: 0, // the index of node.log[0]
			}
		},
	}, err
}
