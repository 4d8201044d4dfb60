// This file tests the start and the end of a single server of hashicorp/raft, and crashes within
// the calls that prepare its stores. It also has the lone server and the stores that similar tests
// use.
//
// parts.go runs these tests in virtual time, outside the simulated cluster. A partCheck's expect
// reports a broken promise of the library's documentation, and its require ends the test at an
// error.

package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// A listMachine is a state machine that keeps all its commands. A copy is its snapshot.
type listMachine struct {
	commands []string
	delay    time.Duration
}

func (m *listMachine) Apply(log *raft.Log) any {
	time.Sleep(m.delay)
	m.commands = append(m.commands, string(log.Data))
	return nil
}

func (m *listMachine) Snapshot() (raft.FSMSnapshot, error) {
	return &listMachine{commands: slices.Clone(m.commands)}, nil
}

func (m *listMachine) Restore(data io.ReadCloser) error {
	return json.NewDecoder(data).Decode(&m.commands)
}
func (m *listMachine) Release() {}

func (m *listMachine) Persist(sink raft.SnapshotSink) error {
	_, _ = io.WriteString(sink, asJSON(m.commands))
	return sink.Close()
}

// memoryStores is all three stores of a server. It takes its whole log for committed.
type memoryStores struct {
	*raft.InmemStore
	snapshots []*memorySnapshot // the newest first
	// crashesIn counts down the writes. The one that takes it to 0 ends its goroutine instead.
	crashesIn int
	onRead    func() // is called before FirstIndex and LastIndex, if it is set
}

type memorySnapshot struct {
	strings.Builder
	stores       *memoryStores
	meta         raft.SnapshotMeta
	isUnreadable bool
}

func (s *memoryStores) forWrite() *raft.InmemStore {
	s.crashesIn--
	if s.crashesIn == 0 {
		runtime.Goexit()
	}
	return s.InmemStore
}

func (s *memoryStores) forRead() *raft.InmemStore {
	if s.onRead != nil {
		s.onRead()
	}
	return s.InmemStore
}

func (s *memoryStores) FirstIndex() (uint64, error)          { return s.forRead().FirstIndex() }
func (s *memoryStores) LastIndex() (uint64, error)           { return s.forRead().LastIndex() }
func (s *memoryStores) SetUint64(key []byte, n uint64) error { return s.forWrite().SetUint64(key, n) }
func (s *memoryStores) StoreLog(log *raft.Log) error         { return s.forWrite().StoreLog(log) }
func (s *memoryStores) StoreLogs(logs []*raft.Log) error     { return s.forWrite().StoreLogs(logs) }
func (s *memoryStores) StageCommitIndex(uint64) error        { return nil }
func (s *memoryStores) GetCommitIndex() (uint64, error)      { return s.LastIndex() }

func (s *memoryStores) DeleteRange(first, last uint64) error {
	return s.forWrite().DeleteRange(max(first, 1), last) // checkEmptyLog covers the index 0
}

func (s *memoryStores) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, link raft.Transport) (raft.SnapshotSink, error) {
	encoder := raft.NewInmemSnapshotStore() // the library exports no other way to fill in Peers
	sink, err := encoder.Create(version, index, term, members, membersIndex, link)
	if err != nil {
		return nil, err
	}
	_ = sink.Close()
	list, _ := encoder.List()
	list[0].ID = fmt.Sprint(len(s.snapshots))
	return &memorySnapshot{stores: s, meta: *list[0]}, nil
}

func (s *memoryStores) List() (list []*raft.SnapshotMeta, _ error) {
	for _, stored := range s.snapshots {
		list = append(list, &stored.meta)
	}
	return list, nil
}

func (s *memoryStores) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	for _, stored := range s.snapshots {
		if stored.meta.ID == id && !stored.isUnreadable {
			return &stored.meta, io.NopCloser(strings.NewReader(stored.String())), nil
		}
	}
	return nil, nil, errDisk
}

func (s *memorySnapshot) ID() string    { return s.meta.ID }
func (s *memorySnapshot) Cancel() error { return nil }

func (s *memorySnapshot) Close() error {
	s.stores.forWrite()
	if !slices.Contains(s.stores.snapshots, s) {
		s.meta.Size, s.stores.snapshots = int64(s.Len()), slices.Insert(s.stores.snapshots, 0, s)
	}
	return nil
}

// downgrade makes it a snapshot of version 0, which has only the addresses of the voters.
func (s *memorySnapshot) downgrade() {
	s.meta.Version = 0
	s.meta.Configuration = raft.Configuration{}
	s.meta.ConfigurationIndex = 0
}

// A loneServer is a server outside the simulated cluster. Its ID is its first address.
type loneServer struct {
	partCheck
	*raft.Raft
	config  *raft.Config
	stores  *memoryStores
	link    raft.Transport
	machine *listMachine
}

func (p partCheck) newServer(name raft.ServerAddress) *loneServer {
	s := &loneServer{partCheck: p, config: raft.DefaultConfig(), stores: &memoryStores{InmemStore: raft.NewInmemStore()}}
	s.config.LocalID, s.config.Logger, s.config.TrailingLogs = raft.ServerID(name), hclog.NewNullLogger(), 0
	_, s.link = raft.NewInmemTransport(name)
	return s
}

func votersNamed(names ...string) (members raft.Configuration) {
	for _, name := range names {
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(name), Address: raft.ServerAddress(name)})
	}
	return members
}

func (s *loneServer) bootstrap(voters ...string) error {
	return raft.BootstrapCluster(s.config, s.stores, s.stores, s.stores, s.link, votersNamed(voters...))
}

func (s *loneServer) recoverAlone() error {
	return raft.RecoverCluster(s.config, &listMachine{}, s.stores, s.stores, s.stores, s.link, votersNamed("a"))
}

func (s *loneServer) start() (err error) {
	s.machine = &listMachine{}
	s.Raft, err = raft.NewRaft(s.config, s.machine, s.stores, s.stores, s.stores, s.link)
	return err
}

func (s *loneServer) stop() {
	if s.Raft != nil {
		s.require("Shutdown", s.Shutdown().Error())
	}
}

func (s *loneServer) members() []raft.Server { return s.GetConfiguration().Configuration().Servers }

// leads reports whether the server comes to lead, and applies its log.
func (s *loneServer) leads() bool {
	return eventually(func() bool { return s.State() == raft.Leader }) && s.Barrier(0).Error() == nil
}

// lead makes the server the leader of a new cluster.
func (s *loneServer) lead(voters ...string) *loneServer {
	s.require("NewRaft", s.bootstrap(voters...), s.start())
	s.leads()
	s.require("Barrier", s.Barrier(0).Error())
	return s
}

func (s *loneServer) apply(count int) {
	for range count {
		s.require("Apply", s.Apply(fmt.Append(nil, len(s.machine.commands)), 0).Error())
	}
}

// stoppedServer returns a sole voter with two snapshots and then this many commands, and its state.
func (p partCheck) stoppedServer(later int) (*loneServer, []string) {
	s := p.newServer("a").lead("a")
	defer s.stop()
	for range 2 {
		s.apply(2)
		s.require("Snapshot", s.Snapshot().Error())
	}
	s.apply(later)
	return s, s.machine.commands
}

// expectState checks that a sole voter leads with these commands, and stops it.
func (s *loneServer) expectState(commands []string, clause, when string) {
	defer s.stop()
	isIntact := s.leads() && slices.Equal(s.machine.commands, commands) && slices.Equal(s.members(), votersNamed("a").Servers)
	s.expect(isIntact, clause, "gives a %v with %d of %d commands and the members %v "+when, s.State(), len(s.machine.commands), len(commands), s.members())
}

func checkRestart(p partCheck) {
	s, commands := p.stoppedServer(int(pick(0, 2)))
	_, s.link = raft.NewInmemTransport("elsewhere")
	p.require("NewRaft", s.start())
	s.expectState(commands, "new-address", "at a new address")
	s.stores.snapshots[0].downgrade()
	p.require("NewRaft", s.start())
	s.expectState(commands, "version-zero", "from a snapshot of version 0")
}

// checkUnreadableSnapshot allows an error, but not a start without the entries of that snapshot.
func checkUnreadableSnapshot(p partCheck) {
	s, commands := p.stoppedServer(0)
	s.stores.snapshots[0].isUnreadable = true
	if (chance(0.5) || s.recoverAlone() == nil) && s.start() == nil {
		s.expectState(commands, "older-snapshot", "if the newest snapshot cannot be read")
	}
	for _, stored := range s.stores.snapshots {
		stored.isUnreadable = true
	}
	p.expect(s.recoverAlone() != nil && s.start() != nil, "no-snapshot", "or RecoverCluster succeeds, although no snapshot can be read")
}

// checkLongCommittedLog starts with more committed entries than any queue holds.
func checkLongCommittedLog(p partCheck) {
	s, commands := p.stoppedServer(floodSize)
	s.config.MaxAppendEntries = 1
	if field := (option{field: "RestoreCommittedLogs"}).in(s.config); field.IsValid() {
		field.SetBool(true)
	}
	returns := endsWithin(time.Minute, func() { p.require("NewRaft", s.start()) })
	p.expect(returns, "long-log", "never returns if it has %d batches of committed entries to restore", floodSize)
	if returns && s.Raft != nil {
		s.expectState(commands, "long-log-state", "from a long log")
	}
}

func checkStartAfterGetConfiguration(p partCheck) {
	s, commands := p.stoppedServer(0)
	_, err := raft.GetConfiguration(s.config, &listMachine{}, s.stores, s.stores, s.stores, s.link)
	p.require("GetConfiguration", err, s.start())
	s.expectState(commands, "same-config", "if NewRaft then gets the same Config")
}

// crashesAt reports whether a call gets as far as the write of this number, at which it crashes.
func (s *loneServer) crashesAt(write int, call func() error) bool {
	s.stores.crashesIn = write
	defer func() { s.stores.crashesIn = 0 }()
	endsWithin(time.Minute, func() { _ = call() })
	return s.stores.crashesIn <= 0
}

func checkInterruptedBootstrap(p partCheck) {
	for write, crashes := 1, true; crashes; write++ {
		s := p.newServer("a")
		crashes = s.crashesAt(write, func() error { return s.bootstrap("a") })
		_ = s.bootstrap("a") // the documentation says to ignore this error
		p.require("NewRaft", s.start())
		s.expectState(nil, "crash", "if it is repeated after a crash")
	}
}

func checkInterruptedRecovery(p partCheck) {
	for write, crashes := 1, true; crashes; write++ {
		s, commands := p.stoppedServer(int(pick(0, 2)))
		crashes = s.crashesAt(write, s.recoverAlone)
		p.require("RecoverCluster", s.recoverAlone(), s.start())
		s.expectState(commands, "crash", "if it is repeated after a crash")
	}
}

// checkSecondShutdown also covers the application's call after a removed leader has made its own.
func checkSecondShutdown(p partCheck) {
	s := p.newServer("a").lead("a")
	s.machine.delay = time.Second
	s.Apply(nil, 0)
	time.Sleep(time.Millisecond)
	s.Shutdown()
	s.stop()
	p.expect(len(s.machine.commands) == 1, "second", "does not wait for the state machine if it is called a second time")
}

// checkIdleShutdown shuts a leader down during its periodic work, which few runs last long enough for.
func checkIdleShutdown(p partCheck) {
	s := p.newServer("a").lead("a")
	reads := 0
	s.stores.onRead = func() {
		reads++
		time.Sleep(time.Second)
		reads--
	}
	eventually(func() bool { return reads > 0 })
	s.stop()
	p.expect(reads == 0, "periodic-read", "ends while a routine reads the log")
}

// checkOddChanges makes changes that change nothing, and some that must fail.
func checkOddChanges(p partCheck) {
	s := p.newServer("a").lead("a")
	defer s.stop()
	p.require("a change without effect", s.RemoveServer("unknown", 0, 0).Error(), s.DemoteVoter("unknown", 0, -1).Error(),
		s.AddVoter("a", "a", 0, 0).Error(), s.AddNonvoter("a", "a", 0, 0).Error())
	p.promised = invalidRequests
	p.expect(s.AddNonvoter("b", "a", 0, 0).Error() != nil, "same-address", "adds a second member at one address")
	p.expect(s.AddNonvoter("b", "b", 1<<63, 0).Error() != nil, "future-index", "takes a prevIndex beyond its log")
	p.expect(s.LeadershipTransferToServer("", "").Error() != nil, "no-target", "completes a transfer to an empty ID")
	s.expectState(nil, "no-effect", "after changes that have no effect")
}

// noteTimeouts notes the times at which some new servers first campaign, without seeding the library.
func noteTimeouts() {
	for range 8 {
		s := partCheck{}.newServer("a")
		must("BootstrapCluster", s.bootstrap("a"))
		must("NewRaft", s.start())
		select {
		case <-s.LeaderCh():
		case <-time.After(time.Minute):
		}
		note("timeout", fmt.Sprint(time.Since(began)))
	}
}

// checkTimeoutsVary compares the timeouts of two processes, since a run seeds those of its own.
func checkTimeoutsVary(p partCheck) {
	var timeouts [2][]byte
	for i := range timeouts {
		path := fmt.Sprint("timeouts-", i)
		child := exec.Command(os.Args[0])
		child.Env = append(os.Environ(), "RAFT_REF_LAB_TIMEOUTS=1", "RAFT_REF_LAB_NOTES="+path)
		if err := child.Start(); err != nil {
			giveUp(err)
		}
		p.require("a new process", child.Wait())
		timeouts[i], _ = os.ReadFile(path)
	}
	p.expect(!slices.Equal(timeouts[0], timeouts[1]), "processes", "has the same election timeouts in two processes")
}

// checkCandidateTimeoutsVary watches a candidate that gets no answers.
func checkCandidateTimeoutsVary(p partCheck) {
	s := p.newServer("a")
	gaps := map[time.Duration]bool{}
	_, peer := raft.NewInmemTransport("b")
	s.link.(raft.WithPeers).Connect("b", peer)
	p.require("NewRaft", s.bootstrap("a", "b"), s.start())
	defer s.stop()
	<-peer.Consumer()
	for range 20 {
		asked := time.Now()
		<-peer.Consumer()
		gaps[time.Since(asked)] = true
	}
	p.expect(len(gaps) > 1, "candidate", "always waits equally long for its next election")
}
