// This file starts and restarts the servers of the adapter, the program through which the checker
// raft-ref drives etcd's Raft library one event at a time.

package main

import (
	"slices"

	"go.etcd.io/raft/v3"
	"raftref/kit"
)

// newServer returns a server of a new cluster, or of one that begins after a snapshot.
func newServer(settings *settings, voters []uint64, snapshot Position) *server {
	collectGarbage()
	s := &server{settings: settings}
	if !s.bootstraps || snapshot.Index > 0 {
		s.durable = initialImage(voters, snapshot)
		s.start(nil)
		return s
	}
	// The voters write themselves into their logs. A server that joins later knows no member.
	s.durable = initialImage([]uint64{}, Position{})
	if slices.Contains(voters, s.config.ID) {
		s.start(peersOf(voters))
		s.settle()
		for len(s.writes) > 0 {
			s.completeWrite()
			s.settle()
		}
	}
	if s.raw == nil || snapshot.Term > s.durable.Term {
		s.durable.Term = snapshot.Term
		s.restart()
		s.settle()
	}
	for len(s.applyQueue) > 0 {
		s.applyNext()
		s.settle()
	}
	return s // its first event reports the applied entries
}

// restart discards the volatile state, and starts a new node from the disk.
func (s *server) restart() { s.start(nil) }

// restartWithMachine is restart for an application whose state machine has reached its own disk.
func (s *server) restartWithMachine() {
	if s.machine.applied > s.durable.snapshot.applied {
		s.durable.snapshot = s.machine
	}
	s.restart()
}

// start starts a node from the disk, and bootstraps it if there are peers.
func (s *server) start(peers []raft.Peer) {
	s.volatile = volatile{storage: s.durable.load(), written: s.durable, stable: s.durable.View(), machine: s.durable.snapshot,
		monitor: newMonitor(s.durable), out: Outputs{Broken: s.out.Broken}}
	config := s.config
	config.Storage = faultyStorage{s.storage, s}
	if s.machine.applied > s.durable.Base().Index {
		s.resumedAt = new(s.machine.applied)
	}
	if !s.usesNode || s.resumedAt != nil { // otherwise it is optional
		config.Applied = s.machine.applied
	}
	switch {
	case s.usesNode && peers != nil:
		s.adopt(raft.StartNode(&config, peers))
	case s.usesNode:
		// The Node makes its first Ready on its own goroutine, where a panic would end the process.
		trial := config
		rawNode{kit.Must(raft.NewRawNode(&trial))}.nextReady()
		s.withoutErrors(func() { s.adopt(raft.RestartNode(&config)) })
	default:
		s.raw = kit.Must(raft.NewRawNode(&config))
		s.node = rawNode{s.raw}
		if peers != nil {
			kit.Check(s.raw.Bootstrap(peers))
		}
	}
	s.refreshView()
	s.reads.trackLeader(s.current.term, s.current.Lead)
	s.readBack(0)
}

func peersOf(ids []uint64) (peers []raft.Peer) {
	for _, id := range ids {
		peers = append(peers, raft.Peer{ID: id})
	}
	return peers
}
