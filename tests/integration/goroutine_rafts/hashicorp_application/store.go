// This file is an application of hashicorp/raft: a replicated map, on the library's TCP transport,
// bolt store and file snapshots. It knows nothing of raft-ref.

package main

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

const timeout = 200 * time.Millisecond

// An Operation sets a key, or reads it if Value is empty.
type Operation struct{ Key, Value string }

// A Store is one server of the map.
type Store struct {
	*raft.Raft
	dir       string
	onApply   func(index uint64, operation Operation)
	onRestore func(index uint64) error
	// hasShortLog makes a snapshot compact the log. By default, the log keeps all entries of a run.
	hasShortLog bool

	mu    sync.Mutex
	state state
}

type state struct {
	Index  uint64
	Values map[string]string
}

// Open starts a server. If it has no state yet, it founds a cluster of the members, if there are any.
func (s *Store) Open(self raft.Server, members []raft.Server) error {
	s.state.Values = map[string]string{}
	config := raft.DefaultConfig()
	config.LocalID, config.LogLevel = self.ID, "warn"
	config.HeartbeatTimeout, config.ElectionTimeout, config.LeaderLeaseTimeout = timeout, timeout, timeout/2
	if s.hasShortLog {
		config.TrailingLogs = 4
	}
	logs, err := raftboltdb.NewBoltStore(filepath.Join(s.dir, "raft.db"))
	if err != nil {
		return err
	}
	snapshots, err := raft.NewFileSnapshotStore(s.dir, 2, os.Stderr)
	if err != nil {
		return err
	}
	transport, err := raft.NewTCPTransport(string(self.Address), nil, 3, 5*timeout, os.Stderr)
	if err != nil {
		return err
	}
	if s.Raft, err = raft.NewRaft(config, (*machine)(s), logs, logs, snapshots, transport); err != nil {
		return err
	}
	if len(members) > 0 {
		if err := s.BootstrapCluster(raft.Configuration{Servers: members}).Error(); err != raft.ErrCantBootstrap {
			return err
		}
	}
	return nil
}

// Execute commits an operation, and returns the key's value.
func (s *Store) Execute(operation Operation) (string, error) {
	data, _ := json.Marshal(operation)
	future := s.Apply(data, timeout)
	if err := future.Error(); err != nil {
		return "", err
	}
	return future.Response().(string), nil
}

// Local returns this server's value of a key.
func (s *Store) Local(key string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state.Values[key]
}

type machine Store

func (m *machine) Apply(entry *raft.Log) any {
	var operation Operation
	if err := json.Unmarshal(entry.Data, &operation); err != nil {
		panic(err)
	}
	m.onApply(entry.Index, operation)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.state.Index = entry.Index; operation.Value != "" {
		m.state.Values[operation.Key] = operation.Value
	}
	return m.state.Values[operation.Key]
}

func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	data, err := json.Marshal(m.state)
	return snapshot(data), err
}

func (m *machine) Restore(source io.ReadCloser) error {
	var restored state
	if err := json.NewDecoder(source).Decode(&restored); err != nil {
		return err
	}
	m.mu.Lock()
	m.state = restored
	m.mu.Unlock()
	return m.onRestore(restored.Index)
}

type snapshot []byte

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		sink.Cancel()
		return err
	}
	return sink.Close()
}

func (snapshot) Release() {}
