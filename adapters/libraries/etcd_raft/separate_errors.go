// This file tests that etcd's Raft library stops on the errors of a Storage that it cannot survive.
//
// A separate node, outside the cluster that the checker raft-ref drives, lives through a short run
// again and again, and each call of the Storage fails in turn. If it goes on, require reports a
// broken promise of the library's documentation to raft-ref.

package main

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"raftref/kit"
)

var (
	storageErrors = promise("storage-errors", "storage.go, Storage",
		"A node does not go on after an unexpected error of its Storage, or without the entries that it must apply.")
	termErrors = promise("term-errors", "storage.go, Storage and ErrUnavailable",
		"A node does not go on after Term has returned ErrUnavailable for an entry of its log.")
)

// requireStop checks that a node has stopped after a method has returned an error.
func (s *server) requireStop(hasStopped bool, method string, err error) {
	broken := choose(method == "Term" && err == raft.ErrUnavailable, termErrors, storageErrors)
	s.require(broken, hasStopped, "the node goes on after %s has returned %q", method, err)
}

// A failingStorage returns err from one call.
type failingStorage struct {
	storage
	err error
	// only restricts the failure to one method. left counts the calls until the failure.
	only string
	left int
	// failed is the method that has failed.
	failed string
}

func (f *failingStorage) result(method string, err error) error {
	if f.only == "" || f.only == method {
		f.left--
		if f.left == 0 {
			f.failed = method
			return f.err
		}
	}
	return err
}

func (f *failingStorage) InitialState() (pbHardState, pbConfState, error) {
	hard, conf, err := f.storage.InitialState()
	return hard, conf, f.result("InitialState", err)
}

func (f *failingStorage) FirstIndex() (uint64, error) {
	first, err := f.storage.FirstIndex()
	return first, f.result("FirstIndex", err)
}

func (f *failingStorage) LastIndex() (uint64, error) {
	last, err := f.storage.LastIndex()
	return last, f.result("LastIndex", err)
}

func (f *failingStorage) Term(index uint64) (uint64, error) {
	term, err := f.storage.Term(index)
	return term, f.result("Term", err)
}

func (f *failingStorage) Entries(low, high, maxSize uint64) ([]pbEntry, error) {
	entries, err := f.storage.Entries(low, high, maxSize)
	return entries, f.result("Entries", err)
}

func (f *failingStorage) Snapshot() (pbSnapshot, error) {
	snapshot, err := f.storage.Snapshot()
	return snapshot, f.result("Snapshot", err)
}

// usedImage returns the disk of one of two voters, whose log ends at index 2.
func usedImage(commit uint64) diskImage {
	return initialImage([]uint64{1, 2}, Position{Index: 1, Term: 1}).with(update{
		hard:    pass(&pb.HardState{Term: set[uint64](1), Commit: set(commit)}),
		entries: []pbEntry{pass(&pb.Entry{Term: set[uint64](1), Index: set[uint64](2)})},
	})
}

// checkUnavailableTerm sends a follower an entry that it has already.
func (s *server) checkUnavailableTerm() {
	s.failEachCall(usedImage(1), "Term", raft.ErrUnavailable, func(n separateNode) { n.receiveEntry(&pb.Message{}, &pb.Entry{}) })
}

func (s *server) checkStorageErrors() {
	used := usedImage(2)
	s.failEachCall(initialImage(nil, Position{}), "", errDisk, func(n separateNode) { kit.Check(n.Bootstrap([]raft.Peer{{ID: 1}})) })
	s.failEachCall(used, "", errDisk, func(n separateNode) {
		n.elect()
		needsSnapshot := newMessage(pb.MsgAppResp, 2, 2)
		needsSnapshot.Index, needsSnapshot.Reject = set[uint64](2), set(true)
		kit.Check(n.Step(needsSnapshot))
	})
	for _, err := range []error{raft.ErrUnavailable, raft.ErrCompacted} {
		s.failEachCall(used, "Entries", err, func(n separateNode) { kit.Check(n.Campaign()); n.drain() })
	}
}

// failEachCall repeats a run from a disk, with the first call of the Storage failing, then the
// second, and so on. If there is a method, only its calls count.
func (s *server) failEachCall(disk diskImage, method string, err error, run func(separateNode)) {
	for number := 1; ; number++ {
		config := separateConfig(0)
		failing := &failingStorage{storage: disk.load(), err: err, only: method, left: number}
		config.Storage = failing
		hasStopped := panics(func() { run(newSeparate(config)) })
		if failing.failed == "" {
			return
		}
		s.requireStop(hasStopped, failing.failed, err)
	}
}
