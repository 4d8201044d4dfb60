// This file tests what the documentation of etcd's Raft library promises about calls that reach a
// Node while its loop is busy.
//
// The checker raft-ref gives the servers of its cluster one call at a time, so they never show
// that. The test uses a separate Node, and holds it inside a call of its Storage. spawn runs a call
// until it returns or blocks, and require reports a broken promise to raft-ref.

package main

import (
	"context"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

var busyNode = promise("busy-node", "node.go, newNode and node.Stop",
	"A busy Node keeps some ticks for later, and Stop waits for its loop.")

// A slowStorage blocks in LastIndex while it has a gate that is not closed.
type slowStorage struct {
	raft.Storage
	gate      chan struct{}
	isBlocked bool
}

func (s *slowStorage) LastIndex() (uint64, error) {
	if s.gate != nil {
		s.isBlocked = true
		<-s.gate
		s.isBlocked = false
	}
	return s.Storage.LastIndex()
}

func (s *server) checkBusyNode() {
	config := separateConfig(1, 1, 2)
	disk := config.Storage.(writable)
	slow := &slowStorage{Storage: config.Storage}
	config.Storage = slow
	n := threadedNode{raft.RestartNode(config), s}
	defer n.moveLoop()()
	raw := *rawNodeField(n.inner)
	drain := func() {
		if ready, exists := n.nextReady(); exists {
			disk.save(update{ready.HardState, ready.Snapshot, ready.Entries})
			n.Advance(ready)
		}
	}
	// whileBusy does some work while the loop handles a proposal whose caller has given up.
	whileBusy := func(work func()) {
		repeat(3, drain)
		slow.gate = make(chan struct{})
		_ = n.try("Propose", true, func(ctx context.Context) error { return n.inner.Propose(ctx, nil) })
		work()
		close(slow.gate)
		awaitIdle()
	}
	_ = n.Campaign()
	drain()
	_ = n.Step(newMessage(pb.MsgVoteResp, 2, 2))

	whileBusy(func() { spawn(n.inner.Tick) })
	n.do("Status after a cancelled Propose", func() { n.inner.Status() })
	s.require(busyNode, *electionField(raw) > 0, "a tick is lost")
	whileBusy(func() {
		s.require(busyNode, !*spawn(n.inner.Stop) || !slow.isBlocked, "Stop returns while the loop reads the Storage")
	})
}
