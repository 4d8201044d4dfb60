// This program is the adapter for go.etcd.io/raft/v3: an application around the library's RawNode,
// through which the checker raft-ref drives the library and compares it with the rules of Raft.
//
// raft-ref sends one event at a time to one server, such as a timeout, a message or a restart. The
// adapter answers with the server's outputs and its new state. There is no real clock, network or
// disk. protocol.go, which the build adds, implements this protocol and declares its types.
//
// This file passes events to the node, and ready.go does the work that the node asks for in return.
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

// start reads the options of a cluster, and returns the adapter's capabilities with a constructor
// for its servers.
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
		s := &server{settings: byID[id], durable: initialImage(cluster.Voters, snapshot)}
		s.restart()
		return s
	}
	return adapter, nil
}

// A server is a RawNode with the application around it: a simulated disk and a state machine.
type server struct {
	*settings
	// durable is the synced content of the disk, from which a restart begins.
	durable diskImage
	// readsBegun counts the reads. It survives a crash, so that the context of each read is unique.
	readsBegun uint64
	volatile
}

// volatile is the state that a crash loses.
type volatile struct {
	node    *raft.RawNode
	storage storage
	// stable is the log of storage, as it was read back after each write.
	stable storedState
	// written is the content of the disk, including the writes that needed no sync.
	written diskImage
	// writes wait for the disk, the oldest first.
	writes []write
	// applyQueue has the MsgStorageApply that wait for the apply thread.
	applyQueue []pbMessage
	machine    stateMachine
	reads      reads
	// annotations has an element for each message that the node has queued for its next Ready.
	annotations []annotation
	// out collects the outputs of the current event.
	out Outputs
}

// restart discards the volatile state, and starts a new node from the disk.
func (s *server) restart() {
	s.volatile = volatile{storage: s.durable.load(), written: s.durable, machine: s.durable.snapshot}
	config := s.config
	config.Storage, config.Applied = s.storage, s.machine.applied
	s.node = must(raft.NewRawNode(&config))
	s.reads.trackLeader(s.node.BasicStatus())
	s.readBack(0)
}

// Handle processes one event, and returns the messages, applied entries and answers that result.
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

// propose submits a client's command. Only a refusal is reported: the library returns no index, and
// may lose a proposal without notice.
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

// checkStep panics on an error, unless the library has merely declined a proposal or a message.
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
