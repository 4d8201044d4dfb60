// This file injects the errors and races of a Storage that etcd's Raft library must survive, and
// those of read_errors.go. It is part of the adapter, the program through which the checker raft-ref
// drives that library one event at a time.

package main

import "go.etcd.io/raft/v3"

// faults are the faults that wait for a call of the Storage. Each strikes once.
type faults struct {
	// racing names the method during which the application compacts the log.
	racing         string
	delaysSnapshot bool
}

// A faultyStorage is the Storage that the node of a server reads.
type faultyStorage struct {
	storage
	server *server
}

func (f faultyStorage) InitialState() (hard pbHardState, conf pbConfState, err error) {
	err = f.server.readError("InitialState")
	if err != nil {
		return hard, conf, err
	}
	return f.storage.InitialState()
}

func (f faultyStorage) LastIndex() (uint64, error) {
	if err := f.server.readError("LastIndex"); err != nil {
		return 0, err
	}
	return f.storage.LastIndex()
}

func (f faultyStorage) FirstIndex() (uint64, error) {
	if err := f.server.readError("FirstIndex"); err != nil {
		return 0, err
	}
	first, err := f.storage.FirstIndex()
	f.race("FirstIndex", first) // so the result is out of date
	return first, err
}

func (f faultyStorage) Term(index uint64) (uint64, error) {
	if err := f.server.readError("Term"); err != nil {
		return 0, err
	}
	f.race("Term", index+1)
	return f.storage.Term(index)
}

func (f faultyStorage) Entries(low, high, maxSize uint64) ([]pbEntry, error) {
	if err := f.server.readError("Entries"); err != nil {
		return nil, err
	}
	f.race("Entries", low)
	if f.server.hasShortReads {
		maxSize /= 2
	}
	return f.storage.Entries(low, high, maxSize)
}

func (f faultyStorage) Snapshot() (snapshot pbSnapshot, err error) {
	err = f.server.readError("Snapshot")
	if err != nil {
		return snapshot, err
	}
	if f.server.faults.delaysSnapshot {
		f.server.faults.delaysSnapshot = false
		return snapshot, raft.ErrSnapshotTemporarilyUnavailable
	}
	return f.storage.Snapshot()
}

// race compacts the log, as the application's goroutine may at any time, if that is due in this
// method and discards the entry at index.
func (f faultyStorage) race(method string, index uint64) {
	s := f.server
	if s.faults.racing != method || !raft.IsEmptySnap(s.unstable().snapshot) {
		return
	}
	if applied := s.machine.applied; s.stable.Base().Index < index && index <= applied && applied <= s.raw.BasicStatus().Applied {
		s.faults.racing, s.beforeRace = "", new(s.stable)
		s.compact(applied)
	}
}
