// Findings in hashicorp/raft, on its public API and without raft-ref. Each test passes if the library
// has the finding of its name. Time is virtual, by testing/synctest.

package native

import (
	"errors"
	"io"
	"net"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestSkipsEntriesAtShutdown(t *testing.T) {
	hasGap := false
	for try := 0; try < 500 && !hasGap; try++ { // select chooses at random
		inBubble(t, func(t *testing.T) {
			s := cluster(t, "a")[0]
			s.apply(640)
			s.stop()
			s.start()
			s.on("Apply", func() { time.Sleep(time.Second) })
			s.on("GetLog 100", func() { time.Sleep(time.Millisecond); s.Shutdown() })
			time.Sleep(time.Minute)
			applied := s.applied()
			hasGap = applied[len(applied)-1]-applied[0] >= uint64(len(applied))
		})
	}
	check(t, hasGap, "the state machine gets an entry after a gap")
}

func TestRoutinesOutliveShutdown(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s, reading, read := cluster(t, "a")[0], make(chan bool), make(chan bool, 1)
		s.on("FirstIndex", func() { reading <- true; time.Sleep(time.Second) })
		<-reading
		s.stop()
		s.on("GetLog 1", func() { read <- true })
		time.Sleep(time.Minute)
		check(t, len(read) == 1, "the log is read after the end of Shutdown")
	})
}

func TestSecondShutdownDoesNotWait(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := cluster(t, "a", "b")[0]
		s.on("Apply", func() { time.Sleep(time.Minute) })
		s.Apply(nil, 0)
		s.RemoveServer(s.config.LocalID, 0, 0) // the library makes the first call
		time.Sleep(time.Second)
		s.stop()
		before := len(s.applied())
		time.Sleep(time.Minute)
		check(t, len(s.applied()) > before, "a command is applied after the end of Shutdown")
	})
}

func TestTornBootstrap(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := newServer(t, "a")
		s.on("StoreLogs", func() { panic("power cut") })
		func() {
			defer func() { _ = recover() }()
			_ = s.bootstrap("a")
		}()
		check(t, errors.Is(s.bootstrap("a"), raft.ErrCantBootstrap), "a second attempt is refused")
		s.start()
		time.Sleep(time.Minute)
		check(t, s.State() == raft.Follower, "the sole voter never leads")
	})
}

func TestNoStartAfterGetConfiguration(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := newServer(t, "a")
		must(t, s.bootstrap("a"))
		_, err := raft.GetConfiguration(s.config, machine{s}, s.store, s.store, s.snapshots, s.link)
		must(t, err)
		s.start()
		time.Sleep(time.Minute)
		check(t, s.State() == raft.Follower, "the sole voter never leads")
	})
}

func TestBlockedStart(t *testing.T) {
	returns := true
	defer func() {
		_ = recover() // synctest panics if a goroutine stays blocked
		check(t, !returns, "NewRaft never returns")
	}()
	inBubble(t, func(t *testing.T) {
		s := newServer(t, "a")
		s.config.SnapshotThreshold = 10_000
		reflect.ValueOf(s.config).Elem().FieldByName("RestoreCommittedLogs").SetBool(true)
		must(t, s.bootstrap("a"))
		s.start()
		<-s.LeaderCh()
		s.apply(130 * s.config.MaxAppendEntries)
		s.stop()
		done := make(chan bool, 1)
		go func() { s.start(); done <- true }()
		time.Sleep(time.Hour)
		returns = len(done) > 0
	})
}

type unreadableNewest struct{ raft.SnapshotStore }

func (s unreadableNewest) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if list, _ := s.List(); list[0].ID == id {
		return nil, nil, io.ErrUnexpectedEOF
	}
	return s.SnapshotStore.Open(id)
}

func TestStartsFromAnOlderSnapshot(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := newServer(t, "a")
		files, err := raft.NewFileSnapshotStore(t.TempDir(), 2, io.Discard)
		must(t, errors.Join(err, s.bootstrap("a")))
		s.snapshots, s.config.TrailingLogs = unreadableNewest{files}, 0
		s.start()
		<-s.LeaderCh()
		for range 2 {
			s.apply(5)
			must(t, s.Snapshot().Error())
		}
		s.stop()
		s.start()
		<-s.LeaderCh()
		must(t, s.Barrier(0).Error())
		check(t, len(s.applied()) == 5, "it leads with five of ten acknowledged commands")
	})
}

func TestUnfinishedInmemSnapshot(t *testing.T) {
	store := raft.NewInmemSnapshotStore()
	for index, end := range []func(raft.SnapshotSink) error{raft.SnapshotSink.Close, raft.SnapshotSink.Cancel} {
		sink, err := store.Create(1, uint64(index+1), 1, raft.Configuration{}, 1, nil)
		must(t, errors.Join(err, end(sink)))
	}
	list, _ := store.List()
	check(t, len(list) == 1 && list[0].Index == 2, "only the cancelled snapshot is listed")
}

func TestEmptyInmemStoreUnderflows(t *testing.T) {
	s := newServer(t, "a")
	must(t, s.bootstrap("a"))
	for range 2 {
		must(t, raft.RecoverCluster(s.config, machine{s}, s.store, s.store, s.snapshots, s.link, voters([]string{"a"})))
	}
	_, err := raft.NewRaft(s.config, machine{s}, s.store, s.store, s.snapshots, s.link)
	check(t, err != nil && strings.Contains(err.Error(), "18446744073709551615"), "NewRaft looks for the greatest index")
}

// A pipeLayer has one connection, which it dials or accepts.
type pipeLayer struct {
	net.Conn
	arrivals chan net.Conn
}

func (p pipeLayer) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) { return p.Conn, nil }
func (p pipeLayer) Addr() net.Addr                                           { return p.LocalAddr() }
func (p pipeLayer) Close() error                                             { close(p.arrivals); return nil }

func (p pipeLayer) Accept() (net.Conn, error) {
	if conn := <-p.arrivals; conn != nil {
		return conn, nil
	}
	return nil, net.ErrClosed
}

// callAndClose makes one call between two transports, which the peer answers with this error.
func callAndClose(t *testing.T, answer error) (net.Conn, error) {
	near, far := net.Pipe()
	arrivals := make(chan net.Conn, 1)
	arrivals <- far
	a := raft.NewNetworkTransport(pipeLayer{near, make(chan net.Conn)}, 1, 0, io.Discard)
	b := raft.NewNetworkTransport(pipeLayer{far, arrivals}, 1, 0, io.Discard)
	go func() {
		rpc := <-b.Consumer()
		rpc.Respond(&raft.TimeoutNowResponse{}, answer)
	}()
	err := a.TimeoutNow("b", "b", &raft.TimeoutNowRequest{}, &raft.TimeoutNowResponse{})
	must(t, errors.Join(a.Close(), b.Close()))
	return near, err
}

func TestErrorTextAsFormat(t *testing.T) {
	_, err := callAndClose(t, errors.New("100% full"))
	check(t, strings.Contains(err.Error(), "MISSING"), "the text is garbled")
}

func TestCloseKeepsConnections(t *testing.T) {
	near, err := callAndClose(t, nil)
	must(t, err)
	check(t, near.SetDeadline(time.Time{}) == nil, "both ends of the connection are open")
}

func TestLeaseWithoutContact(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		servers, end := cluster(t, "a", "b"), time.After(time.Minute)
		leader, follower := servers[0], servers[1]
		follower.stop()
		for { // the follower is in a later term, and answers only on the fast path
			select {
			case rpc := <-follower.link.Consumer():
				if request, _ := rpc.Command.(*raft.AppendEntriesRequest); request != nil && request.PrevLogEntry == 0 {
					rpc.Respond(&raft.AppendEntriesResponse{Term: request.Term + 1}, nil)
				}
			case <-end:
				check(t, leader.State() == raft.Leader, "it still leads")
				return
			}
		}
	})
}

func TestOverlappingTransfers(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		servers := cluster(t, "a", "b", "c")
		leader, target := servers[0], servers[1]
		target.stop()
		leader.on("cannot find", func() { time.Sleep(10 * time.Millisecond) })
		stray := leader.LeadershipTransferToServer("unknown", "unknown")
		time.Sleep(time.Millisecond)
		leader.LeadershipTransferToServer(target.config.LocalID, target.link.LocalAddr())
		time.Sleep(time.Millisecond)
		check(t, leader.Apply(nil, 0).Error() == raft.ErrLeadershipTransferInProgress, "the second transfer has begun")
		check(t, strings.HasPrefix(stray.Error().Error(), "cannot find"), "the first transfer fails")
		time.Sleep(time.Millisecond)
		check(t, leader.Apply(nil, 0).Error() == nil, "it takes a write during the second")
	})
}

func TestLeaderWithHungDisk(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		servers := cluster(t, "a", "b", "c")
		term, commit := servers[0].CurrentTerm(), servers[0].CommitIndex()
		servers[0].on("StoreLogs", func() { time.Sleep(2 * time.Minute) })
		servers[0].Apply(nil, 0)
		time.Sleep(time.Minute)
		for _, s := range servers {
			check(t, s.CurrentTerm() == term && s.CommitIndex() == commit, "there is no election and no commit")
		}
	})
}
