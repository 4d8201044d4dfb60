package main

import (
	"encoding/json"
	"io"
	"maps"
	"strings"

	"github.com/hashicorp/raft"
)

// A state is a map of registers. It is also its own FSMSnapshot.
type state struct {
	Values map[string]string
	Index  uint64 // that of its last command
}

func (s state) Persist(sink raft.SnapshotSink) error {
	if own, isOurs := sink.(*snapshot); isOurs {
		own.isLocal = true
	}
	if _, err := io.WriteString(sink, asJSON(s)); err != nil {
		return err
	}
	return sink.Close()
}

func (state) Release() {}

// A machine is the FSM. A command is KEY=VALUE, and is its own response.
type machine struct {
	own *life
	state
}

// The library has a path for each of these interfaces.
type (
	batchingMachine    struct{ *machine }
	configuringMachine struct{ *machine }
)

func newMachine(own *life) raft.FSM {
	own.machine = &machine{own, state{Values: map[string]string{}}}
	kinds := []raft.FSM{own.machine, batchingMachine{own.machine}, configuringMachine{own.machine}}
	return kinds[random.Intn(len(kinds))]
}

func (m *machine) Apply(log *raft.Log) any {
	command := string(log.Data)
	m.own.enter(0, func() {
		record("apply", `"life":%d,"v":{"Index":%d,"Command":%q}`, m.own.number, log.Index, commandOf(log))
		m.own.remember("apply", "applies %v", positionOf(log))
		m.own.checkApplied(log, m.Index)
		key, value, _ := strings.Cut(command, "=")
		m.Values[key], m.Index = value, log.Index
	})
	return command
}

func (m batchingMachine) ApplyBatch(logs []*raft.Log) []any {
	responses := make([]any, len(logs))
	for i, log := range logs {
		if log.Type == raft.LogConfiguration {
			m.own.enter(0, func() { m.own.commit(positionOf(log)) })
		} else {
			responses[i] = m.Apply(log)
		}
	}
	return responses
}

func (m configuringMachine) StoreConfiguration(uint64, raft.Configuration) {
	m.own.enter(0, func() {})
}

func (m *machine) Snapshot() (taken raft.FSMSnapshot, _ error) {
	m.own.enter(0, func() { taken = state{maps.Clone(m.Values), m.Index} })
	return taken, nil
}

func (m *machine) Restore(data io.ReadCloser) error {
	var restored state
	if err := json.NewDecoder(data).Decode(&restored); err != nil {
		return err
	}
	m.own.enter(0, func() {
		m.own.remember("restore", "restores its state machine to the command at index %d", restored.Index)
		m.state = restored
	})
	return nil
}
