// The state machine of a server, wrapped.
package main

import (
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// stateMachine only shows what it gets.
type stateMachine struct {
	observer *observer
	disk     raft.LogStore
	last     uint64 // the index of the last entry applied
}

// Apply gets the commands of clients.
func (m *stateMachine) Apply(log *raft.Log) interface{} {
	m.applies(log)
	return nil
}

// StoreConfiguration gets configurations, but not their entries.
func (m *stateMachine) StoreConfiguration(index uint64, _ raft.Configuration) {
	m.applies(entryAt(m.disk, index))
}

// applies shows an entry, and the no-ops before it. Raft applies entries in their order, but keeps
// its no-ops to itself.
func (m *stateMachine) applies(log *raft.Log) {
	for m.last++; m.last < log.Index; m.last++ {
		var skipped raft.Log
		if m.disk.GetLog(m.last, &skipped) == nil && skipped.Type == raft.LogNoop {
			m.observer.applies(&skipped)
		}
	}
	m.observer.applies(log)
}

// Snapshot returns the state: the index of the last entry applied.
func (m *stateMachine) Snapshot() (raft.FSMSnapshot, error) { return machineSnapshot(m.last), nil }

// Restore replaces the state by that of a snapshot.
func (m *stateMachine) Restore(snapshot io.ReadCloser) error {
	_, err := fmt.Fscan(snapshot, &m.last)
	return err
}

type machineSnapshot uint64

func (s machineSnapshot) Release() {}

func (s machineSnapshot) Persist(sink raft.SnapshotSink) error {
	_, err := fmt.Fprint(sink, uint64(s))
	return err
}
