// This file is the state machine (FSM) that hashicorp/raft replicates in a simulated cluster
// (main.go): a key-value store.
//
// Each applied command is recorded and checked. Each machine belongs to a life, which is one server
// from a start to its next crash. The library's calls go through the life's enter, which may pause
// them, and blocks them once the server has crashed. breaks reports a broken promise of the
// library's documentation.

package main

import (
	"encoding/json"
	"errors"
	"io"
	"maps"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// A state is the content of the key-value store.
type state struct {
	Values map[string]string
	Index  uint64 // the index of the last applied command
}

// A frozenState implements raft.FSMSnapshot.
type frozenState struct {
	state
	node *life
	// Once it is stored, the log must be compacted up to compactsTo, unless there are more failures
	// or a truncation after storedAt.
	compactsTo uint64
	failures   int
	storedAt   time.Time
}

func (s *frozenState) Persist(sink raft.SnapshotSink) error {
	stored, isOurs := sink.(*snapshot)
	if isOurs {
		stored.isLocal = true
	}
	if _, err := io.WriteString(sink, asJSON(s.state)); err != nil {
		if s.node.isRecovering { // this is the duty of Persist, but a running server also does it
			_ = sink.Cancel()
		}
		return err
	}
	err := sink.Close()
	if node := s.node; err == nil && isOurs {
		locked(func() {
			node.ownBase = stored.meta.Index
			s.failures = node.failures
			s.storedAt = time.Now()
			s.compactsTo = min(stored.meta.Index, node.disk.last-min(node.disk.last, node.highest.TrailingLogs))
		})
	}
	return err
}

func (s *frozenState) Release() {
	node := s.node
	locked(func() {
		node.openStates--
		if first := node.disk.first; 0 < first && first <= s.compactsTo && s.failures == node.failures && node.deletedAt.Before(s.storedAt) {
			node.breaks(trailingLogs, "too-many", "keeps its log from index %d, although it can compact up to index %d", first, s.compactsTo)
		}
	})
}

// A machine implements raft.FSM. A command is KEY=VALUE, and its response is the command itself.
type machine struct {
	node *life
	state
	isBusy       bool
	stalledUntil time.Time
	// membersIndex is the index of the last configuration that it has got, or of its snapshot.
	membersIndex uint64
}

// batchingMachine and configuringMachine add the optional interfaces BatchingFSM and
// ConfigurationStore, for which the library has separate code paths.
type (
	batchingMachine    struct{ *machine }
	configuringMachine struct{ *machine }
)

func newMachine(node *life) *machine {
	return &machine{node: node, state: state{Values: map[string]string{}}}
}

// asFSM returns the machine with the interfaces that this run gives it. With
// NoSnapshotRestoreOnStart, it first recovers its state by itself.
func (m *machine) asFSM() raft.FSM {
	if stored := m.node.disk.snapshot(); m.node.config.NoSnapshotRestoreOnStart && stored.data != nil {
		must("reading a snapshot", json.Unmarshal(stored.data, &m.state))
		m.membersIndex = stored.meta.Index
	}
	kinds := map[string]raft.FSM{"FSM": m, "BatchingFSM": batchingMachine{m}, "ConfigurationStore": configuringMachine{m}}
	return kinds[m.node.machineKind]
}

// enter is the life's enter for a method of the machine.
func (m *machine) enter(method string, act func()) {
	var stall time.Duration
	locked(func() {
		if m.isBusy {
			m.node.breaks(oneMachineCall, "", "calls %v during another call of its state machine", method)
		}
		m.isBusy, stall = true, max(0, time.Until(m.stalledUntil))
	})
	m.node.enter(method, stall, func() {
		m.isBusy = false
		m.node.checkRunning(method)
		act()
	})
}

func (m *machine) Apply(log *raft.Log) any {
	node := m.node
	command := string(log.Data)
	m.enter("FSM.Apply", func() {
		record("apply", `"life":%d,"v":{"Index":%d,"Command":%q}`, node.number, log.Index, commandOf(log))
		node.remember("apply", "applies %v", positionOf(log))
		node.checkApplied(log, m.Index)
		if string(log.Extensions) != extensionsOf(command) || log.AppendedAt.IsZero() {
			node.breaks(logFields, "", "applies %q with the extensions %q, appended at %v", command, log.Extensions, log.AppendedAt)
		}
		m.checkGivenBefore(node.committedAt(positionOf(log)))
		key, value, _ := strings.Cut(command, "=")
		m.Values[key] = value
		m.Index = log.Index
	})
	return command
}

// checkGivenBefore checks that the machine has got the last configuration before an entry.
func (m *machine) checkGivenBefore(next *entry) {
	node := m.node
	// A plain FSM gets no configurations, and older protocol versions have other entries for them.
	takesThem := node.machineKind != "FSM" && node.config.ProtocolVersion > 2 && !node.isRewritten
	if takesThem && next != nil && next.previous.membersIndex > m.membersIndex {
		node.noteSkip()
		node.breaks(givesConfigurations, "missing", "does not give its state machine the configuration at index %d", next.previous.membersIndex)
	}
}

func (m batchingMachine) ApplyBatch(logs []*raft.Log) []any {
	if most := m.node.template.MaxAppendEntries; len(logs) > most {
		locked(func() {
			m.node.breaks(maxAppendEntries, "batch", "applies a batch of %d entries; MaxAppendEntries is %d", len(logs), most)
		})
	}
	responses := make([]any, len(logs))
	for i, log := range logs {
		if log.Type == raft.LogConfiguration {
			locked(func() { m.node.commit(positionOf(log)) })
			configuringMachine(m).StoreConfiguration(log.Index, raft.DecodeConfiguration(log.Data))
		} else {
			responses[i] = m.Apply(log)
		}
	}
	return responses
}

func (m configuringMachine) StoreConfiguration(index uint64, members raft.Configuration) {
	node := m.node
	m.enter("FSM.StoreConfiguration", func() {
		if index < uint64(len(node.committed)) && node.committed[index].command == describe(members) {
			m.checkGivenBefore(node.committed[index])
		} else if !node.isRewritten {
			node.breaks(givesConfigurations, "other", "gives its state machine %v at index %d, where that is not committed", describe(members), index)
		}
		m.membersIndex = index
	})
}

func (m *machine) Snapshot() (taken raft.FSMSnapshot, err error) {
	m.enter("FSM.Snapshot", func() {
		m.node.checkThreshold()
		err = m.node.failure("FSM.Snapshot", false)
		if err == nil {
			m.node.openStates++
			taken = &frozenState{state: state{maps.Clone(m.Values), m.Index}, node: m.node}
		}
	})
	return taken, err
}

// discard empties a machine that could not read its snapshot. The documentation of Restore tells it to
// discard its state first. In most runs, it reads first, which avoids a known bug.
func (m *machine) discard() {
	if node := m.node; node.exposes == halfRestored && node.raft != nil {
		noteCondition("half restored")
		node.remember("restore", "has discarded the state of its state machine, and cannot read the snapshot")
		m.state = state{Values: map[string]string{}}
		m.membersIndex = 0
	}
}

func (m *machine) Restore(data io.ReadCloser) (err error) {
	var restored state
	if err := json.NewDecoder(data).Decode(&restored); err != nil {
		if errors.Is(err, errDisk) {
			locked(m.discard)
		}
		return err
	}
	node := m.node
	m.enter("FSM.Restore", func() {
		if node.isStarting && node.config.NoSnapshotRestoreOnStart {
			node.breaks(noRestoreOnStart, "", "restores its state machine in NewRaft")
		}
		err = node.loadFailure("FSM.Restore")
		if err != nil {
			return
		}
		if node.handling != nil {
			node.disk.use(node.handling.stored, true)
		}
		node.remember("restore", "restores its state machine to the command at index %d", restored.Index)
		m.state, m.membersIndex = restored, node.disk.base().index
	})
	return err
}
