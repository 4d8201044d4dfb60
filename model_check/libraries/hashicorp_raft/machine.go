// This file is the replicated state machine (FSM), a key-value store, of the harness, the program
// that runs a cluster of hashicorp/raft under random faults in virtual time.
//
// Each applied command is recorded and checked. The library's calls go through enter, which may
// pause them, and blocks them once the server has crashed. A life is one server from a start to its
// next crash.

package main

import (
	"encoding/json"
	"io"
	"maps"
	"strings"

	"github.com/hashicorp/raft"
)

// A state is the content of the key-value store. It also implements raft.FSMSnapshot.
type state struct {
	Values map[string]string
	Index  uint64 // the index of the last applied command
}

func (s state) Persist(sink raft.SnapshotSink) error {
	if stored, isOurs := sink.(*snapshot); isOurs {
		stored.isLocal = true
	}
	if _, err := io.WriteString(sink, asJSON(s)); err != nil {
		return err
	}
	return sink.Close()
}

func (state) Release() {}

// A machine implements raft.FSM. A command is KEY=VALUE, and its response is the command itself.
type machine struct {
	node *life
	state
}

// batchingMachine and configuringMachine add the optional interfaces BatchingFSM and
// ConfigurationStore, for which the library has separate code paths.
type (
	batchingMachine    struct{ *machine }
	configuringMachine struct{ *machine }
)

// newMachine returns an empty state machine of one of the three kinds, chosen at random.
func newMachine(node *life) raft.FSM {
	node.machine = &machine{node, state{Values: map[string]string{}}}
	kinds := []raft.FSM{node.machine, batchingMachine{node.machine}, configuringMachine{node.machine}}
	return kinds[random.Intn(len(kinds))]
}

func (m *machine) Apply(log *raft.Log) any {
	command := string(log.Data)
	m.node.enter(0, func() {
		record("apply", `"life":%d,"v":{"Index":%d,"Command":%q}`, m.node.number, log.Index, commandOf(log))
		m.node.remember("apply", "applies %v", positionOf(log))
		m.node.checkApplied(log, m.Index)
		key, value, _ := strings.Cut(command, "=")
		m.Values[key], m.Index = value, log.Index
	})
	return command
}

func (m batchingMachine) ApplyBatch(logs []*raft.Log) []any {
	responses := make([]any, len(logs))
	for i, log := range logs {
		if log.Type == raft.LogConfiguration {
			m.node.enter(0, func() { m.node.commit(positionOf(log)) })
		} else {
			responses[i] = m.Apply(log)
		}
	}
	return responses
}

func (m configuringMachine) StoreConfiguration(uint64, raft.Configuration) {
	m.node.enter(0, func() {})
}

func (m *machine) Snapshot() (taken raft.FSMSnapshot, _ error) {
	m.node.enter(0, func() { taken = state{maps.Clone(m.Values), m.Index} })
	return taken, nil
}

func (m *machine) Restore(data io.ReadCloser) error {
	var restored state
	if err := json.NewDecoder(data).Decode(&restored); err != nil {
		return err
	}
	m.node.enter(0, func() {
		m.node.remember("restore", "restores its state machine to the command at index %d", restored.Index)
		m.state = restored
	})
	return nil
}
