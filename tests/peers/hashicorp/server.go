// A server: hashicorp's Raft between its wrappers.
package main

import (
	"errors"
	"math"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

var errDown = errors.New("the server is down")

// server is a disk and, while the server runs, a process.
type server struct {
	name      string
	disk      *raft.InmemStore
	snapshots snapshots
	process   atomic.Pointer[process]
}

type process struct {
	*raft.Raft
	observer *observer
}

func (s *server) address() raft.ServerAddress { return raft.ServerAddress(s.name) }

func (s *server) config() *raft.Config {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(s.name)
	config.HeartbeatTimeout = 100 * time.Millisecond
	config.ElectionTimeout = 100 * time.Millisecond
	config.LeaderLeaseTimeout = 100 * time.Millisecond
	config.CommitTimeout = 15 * time.Millisecond
	config.ShutdownOnRemove = false
	config.MaxAppendEntries = 8
	config.SnapshotThreshold = math.MaxUint64
	if snapshotThreshold > 0 {
		config.SnapshotThreshold = snapshotThreshold
		config.SnapshotInterval = 20 * time.Millisecond
		config.TrailingLogs = snapshotThreshold / 2
	}
	config.Logger = hclog.NewNullLogger()
	return config
}

// bootstrap writes what Raft begins with to the disk: term 1, and the configuration as entry 1.
func (s *server) bootstrap(all raft.Configuration) error {
	_, unused := raft.NewInmemTransport(s.address())
	snapshots := raft.NewDiscardSnapshotStore()
	return raft.BootstrapCluster(s.config(), s.disk, s.disk, snapshots, unused, all)
}

// start starts the server with what is on its disk. The event is "start" or "restart".
func (s *server) start(event string, n *network, t *trace) error {
	switch last, _ := s.disk.LastIndex(); {
	case bug == forgottenVote:
		_ = s.disk.SetUint64([]byte(lastVoteTerm), 0)
	case bug == lostEntry && last > 1:
		_ = s.disk.DeleteRange(last, last)
	}
	o := &observer{server: s.name, trace: t, ready: make(chan struct{})}
	o.begins(event, s.disk, s.snapshots.latest)
	r, err := raft.NewRaft(s.config(), &stateMachine{observer: o, disk: s.disk},
		logStore{s.disk, o}, stableStore{s.disk, o}, snapshotStore{&s.snapshots, o},
		newTransport(n.connect(s.address()), o))
	if err != nil {
		return err
	}
	r.RegisterObserver(raft.NewObserver(nil, false, o.changesRole))
	close(o.ready)
	s.process.Store(&process{r, o})
	return nil
}

// stop stops the server, which loses everything that is not on its disk.
func (s *server) stop() {
	p := s.process.Swap(nil)
	_ = p.Shutdown().Error() // waits for all goroutines, and is never an error
	p.observer.ends()
}

func (s *server) leads() bool {
	p := s.process.Load()
	return p != nil && p.State() == raft.Leader
}

// propose passes a client's command to the server, and waits until it is applied or rejected.
func (s *server) propose(command string) error {
	p := s.process.Load()
	if p == nil {
		return errDown
	}
	p.observer.proposes(command)
	return p.Apply([]byte(command), 0).Error()
}
