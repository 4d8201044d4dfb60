// An adapter for go.etcd.io/raft/v3: an application around a RawNode, driven one event at a time.
//
// This file passes events to the node, and ready.go does what the node asks for in return.
package main

import (
	"errors"
	"runtime"
	"runtime/debug"

	"go.etcd.io/raft/v3"
)

func main() {
	// The live heap is tiny, so the defaults would spend much of the time on collections.
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(400)
	Serve(start)
}

func start(cluster Cluster) (Adapter, error) {
	byID := map[uint64]*settings{}
	for _, id := range cluster.Nodes {
		var err error
		if byID[id], err = newSettings(id, cluster); err != nil {
			return Adapter{}, err
		}
	}
	adapter := byID[1].declarations()
	adapter.NewServer = func(id uint64, snapshot Position) Server {
		s := &server{settings: byID[id], durable: firstImage(cluster.Voters, snapshot)}
		s.restart()
		return s
	}
	return adapter, nil
}

type server struct {
	*settings
	durable image
	// readsBegun survives a crash, so that the context of each read is unique.
	readsBegun uint64
	volatile
}

// volatile is the state that a crash loses.
type volatile struct {
	node    *raft.RawNode
	storage storage
	// stable is the log of storage, as it was read back after each write.
	stable outline
	// written is ahead of the durable image after a write that needed no sync.
	written image
	writes  []write
	// applyQueue has the MsgStorageApply that wait for the apply thread.
	applyQueue []pbMessage
	machine    stateMachine
	reads      reads
	// stamps belong to the messages that the node has made for its next Ready.
	stamps []stamp
	out    Outputs
}

func (s *server) restart() {
	s.volatile = volatile{storage: s.durable.load(), written: s.durable, machine: s.durable.snapshot}
	config := s.config
	config.Storage, config.Applied = s.storage, s.machine.applied
	s.node = must(raft.NewRawNode(&config))
	s.reads.follow(s.node.BasicStatus())
	s.readBack(0)
}

func (s *server) Handle(event Event) (out Outputs) {
	s.dispatch(event)
	s.settle()
	s.answerReads()
	out, s.out = s.out, Outputs{}
	return out
}

func (s *server) dispatch(event Event) {
	switch event.Type {
	case "restart":
		s.restart()
	case "deliver":
		s.deliver(event.Payload)
	case "propose":
		s.propose(event.Command)
	case "read":
		s.read(event.Read)
	case "change":
		s.change(event.Members)
	case "transfer":
		s.node.TransferLeader(event.Target)
	case "compact":
		s.compact(event.Index)
	case "persist":
		s.completeWrite()
	case "apply_turn":
		s.applyNext()
	case "election_timeout":
		s.electionTimeout()
	case "heartbeat_timeout":
		s.heartbeatTimeout()
	case "contact_lost":
		s.loseContact()
	case "quorum_check", "transfer_timeout":
		s.leaderTimeout()
	case "lease_expired":
		s.expireLease(event.Round)
	}
}

// propose reports only a refusal: the library names no index, and may lose a proposal without notice.
func (s *server) propose(command string) {
	err := s.node.Propose([]byte(command))
	checkStep(err)
	if errors.Is(err, raft.ErrProposalDropped) {
		s.out.Answers = []Answer{{Command: command, Outcome: "refused"}}
	}
	s.out.Redirect = OptionalID(s.otherLeader())
}

func (s *server) leads() bool { return s.node.BasicStatus().RaftState == raft.StateLeader }

// otherLeader returns the leader that this server follows, or raft.None.
func (s *server) otherLeader() uint64 {
	if s.leads() {
		return raft.None
	}
	return s.node.BasicStatus().Lead
}

// checkStep accepts the errors by which the library declines a proposal or a message.
func checkStep(err error) {
	if !errors.Is(err, raft.ErrProposalDropped) && !errors.Is(err, raft.ErrStepPeerNotFound) {
		check(err)
	}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
