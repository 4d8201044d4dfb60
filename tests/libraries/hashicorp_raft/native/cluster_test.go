// Servers on the library's in-memory transport and stores, with hooks at their calls.

package native

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

type server struct {
	*raft.Raft
	t         *testing.T
	config    *raft.Config
	store     *store
	snapshots raft.SnapshotStore
	link      *raft.InmemTransport
	hooks     sync.Map
	mu        sync.Mutex
	indexes   []uint64 // of the applied commands
}

func inBubble(t *testing.T, test func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Hour) }) // for all goroutines to end
		test(t)
	})
}

func check(t *testing.T, holds bool, expected string) {
	if t.Helper(); !holds {
		t.Fatalf("expected that %s", expected)
	}
}

func must(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

func newServer(t *testing.T, name string) *server {
	s := &server{t: t, config: raft.DefaultConfig(), snapshots: raft.NewInmemSnapshotStore()}
	s.config.LocalID, s.config.Logger = raft.ServerID(name), logger{hclog.NewNullLogger(), s}
	s.store = &store{InmemStore: raft.NewInmemStore(), owner: s}
	_, s.link = raft.NewInmemTransport(raft.ServerAddress(name))
	return s
}

// cluster returns running servers, the leader first.
func cluster(t *testing.T, names ...string) (servers []*server) {
	for _, name := range names {
		s := newServer(t, name)
		for _, other := range servers {
			s.link.Connect(other.link.LocalAddr(), other.link)
			other.link.Connect(s.link.LocalAddr(), s.link)
		}
		s.start()
		servers = append(servers, s)
	}
	must(t, servers[0].BootstrapCluster(voters(names)).Error())
	<-servers[0].LeaderCh()
	time.Sleep(time.Second)
	return servers
}

func voters(names []string) (members raft.Configuration) {
	for _, name := range names {
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(name), Address: raft.ServerAddress(name)})
	}
	return members
}

func (s *server) bootstrap(names ...string) error {
	return raft.BootstrapCluster(s.config, s.store, s.store, s.snapshots, s.link, voters(names))
}

func (s *server) start() {
	s.indexes = nil
	started, err := raft.NewRaft(s.config, machine{s}, s.store, s.store, s.snapshots, s.link)
	must(s.t, err)
	s.Raft = started
	s.t.Cleanup(s.stop)
}

func (s *server) stop() { must(s.t, s.Shutdown().Error()) }

func (s *server) apply(count int) {
	for range count {
		must(s.t, s.Apply(nil, 0).Error())
	}
}

func (s *server) applied() []uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.indexes)
}

// on runs hook at the next call of this name.
func (s *server) on(call string, hook func()) { s.hooks.Store(call, hook) }

func (s *server) reach(call string) {
	if hook, isSet := s.hooks.LoadAndDelete(call); isSet {
		hook.(func())()
	}
}

type store struct {
	*raft.InmemStore
	owner  *server
	commit uint64
	// failsAfterWrite makes the next write of the log take effect and return an error, as if its sync failed.
	failsAfterWrite bool
}

var errDisk = errors.New("input/output error")

func (s *store) synced(err error) error {
	if s.failsAfterWrite {
		s.failsAfterWrite, err = false, errDisk
	}
	return err
}

func (s *store) DeleteRange(first, last uint64) error {
	return s.synced(s.InmemStore.DeleteRange(first, last))
}

func (s *store) StageCommitIndex(index uint64) error { s.commit = index; return nil }
func (s *store) GetCommitIndex() (uint64, error)     { return s.commit, nil }
func (s *store) StoreLog(log *raft.Log) error        { return s.StoreLogs([]*raft.Log{log}) }

func (s *store) StoreLogs(logs []*raft.Log) error {
	s.owner.reach("StoreLogs")
	return s.synced(s.InmemStore.StoreLogs(logs))
}

func (s *store) FirstIndex() (uint64, error) {
	s.owner.reach("FirstIndex")
	return s.InmemStore.FirstIndex()
}

func (s *store) GetLog(index uint64, log *raft.Log) error {
	s.owner.reach(fmt.Sprint("GetLog ", index))
	return s.InmemStore.GetLog(index, log)
}

type logger struct {
	hclog.Logger
	owner *server
}

// Debug names its call by the first two words of the text.
func (l logger) Debug(text string, _ ...any) {
	words := strings.Fields(text)
	l.owner.reach(strings.Join(words[:min(2, len(words))], " "))
}

type machine struct{ owner *server }

func (m machine) Apply(log *raft.Log) any {
	m.owner.reach("Apply")
	m.owner.mu.Lock()
	defer m.owner.mu.Unlock()
	m.owner.indexes = append(m.owner.indexes, log.Index)
	return nil
}

func (m machine) Snapshot() (raft.FSMSnapshot, error) { return snapshot(m.owner.applied()), nil }
func (m machine) Restore(data io.ReadCloser) error {
	m.owner.indexes = nil // as the documentation demands
	return json.NewDecoder(data).Decode(&m.owner.indexes)
}

type snapshot []uint64

func (s snapshot) Persist(sink raft.SnapshotSink) error { return json.NewEncoder(sink).Encode(s) }
func (s snapshot) Release()                             {}
