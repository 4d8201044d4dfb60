// This program is the adapter for go.etcd.io/raft/v3: an application around the library's node,
// through which the checker raft-ref drives the library and compares it with the rules of Raft.
//
// raft-ref sends one event at a time to one server, such as a timeout, a message or a restart. The
// adapter answers with the server's outputs and its new state. There is no real clock, network or
// disk. The kit, which the build adds, implements this protocol, and has the disk, the members and
// the reads. This adapter drives those parts itself, so that it can check each call of the library.
//
// This file passes events to the node, and ready.go does the work that the node asks for in return.
// README.md lists what is exercised.
package main

import (
	"errors"
	"io"
	"log"
	"os"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"raftref/kit/protocol"
)

func main() {
	configureRuntime()
	raft.SetLogger(quietLogger)
	protocol.ServeStreams(rawFile{os.Stdin}, rawFile{os.Stdout}, start)
}

var quietLogger = withoutInfo{&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}}

// withoutInfo is a logger that drops information and warnings, to save the time for formatting them.
type withoutInfo struct{ raft.Logger }

func (withoutInfo) Infof(string, ...any) {}

func (withoutInfo) Warningf(string, ...any) {}

// start reads the options of a cluster, and returns the adapter's capabilities with a constructor
// for its servers.
func start(cluster Cluster) (Adapter, error) {
	byID := map[uint64]*settings{}
	hasPreVote := false
	var o *options
	for _, id := range cluster.Nodes {
		o = &options{id: id, cluster: cluster}
		s, err := newSettings(o)
		if err != nil {
			return Adapter{}, err
		}
		byID[id] = s
		hasPreVote = hasPreVote || s.config.PreVote
	}
	// The settings that decide the capabilities are the same for all servers, except for PreVote.
	adapter := byID[1].declarations(hasPreVote)
	adapter.Settings = o.declared
	adapter.SimulationSpeed = 60_000
	adapter.ElectionTimeouts = sampleTimeouts(cluster.Nodes)
	adapter.NewServer = func(id uint64, snapshot Position) Server { return newServer(byID[id], cluster.Voters, snapshot) }
	return adapter, nil
}

// A server is a node with the application around it: a simulated disk and a state machine.
type server struct {
	*settings
	// durable is the synced content of the disk, from which a restart begins.
	durable diskImage
	// readsBegun counts the reads. It survives a crash, so that the context of each read is unique.
	readsBegun uint64
	health     diskHealth
	volatile
}

// volatile is the state that a crash loses.
type volatile struct {
	// node gets the calls. raw is the RawNode inside it, which is only observed.
	node    node
	raw     *raft.RawNode
	storage storage
	// current is the state of the node after its last call.
	current view
	// stable is the log of storage, as it was read back after each write.
	stable logView
	// written is the content of the disk, including the writes that needed no sync.
	written diskImage
	// writes wait for the disk, the oldest first.
	writes []write
	// applyQueue has the messages with committed entries that wait for the apply thread.
	applyQueue []pbMessage
	// overtaken has an element for each of those at its front that a snapshot has made needless: the
	// entries that the thread applies all the same.
	overtaken [][]Applied
	machine   stateMachine
	reads     reads
	faults    faults
	failure   failure
	monitor   monitor
	// resumedAt is the index that the state machine held at the start, if that was beyond the log's
	// base. It is reported until the machine has gone on.
	resumedAt *uint64
	// wasRemoved is whether this node has applied its own removal.
	wasRemoved bool
	// awaitsNewLeader is whether a Node has had the same leader since then, and so takes no proposal.
	// Only the fingerprint reads it: the Node keeps this in a local variable of its loop.
	awaitsNewLeader bool
	// annotations has an element for each message that the node has queued for its next Ready.
	annotations []annotation
	// beforeRace is stable before a compaction within a call, which may have sent discarded entries.
	beforeRace *logView
	// out collects the outputs of the current event.
	out Outputs
}

// Handle processes one event, and returns the messages, applied entries and answers that result.
func (s *server) Handle(event Event) (out Outputs) {
	collectGarbage()
	if s.resumedAt != nil && *s.resumedAt != s.machine.applied {
		s.resumedAt = nil
	}
	s.untilStop(func() {
		if s.failure.isStopped {
			s.handleStopped(event)
		} else {
			s.dispatch(event)
			s.settle()
		}
	})
	s.out.ReadReady = s.reads.Answer(s.machine.applied)
	out, s.out = s.out, Outputs{}
	return out
}

func (s *server) dispatch(event Event) {
	switch event.Type {
	case "custom":
		customEventNamed(event.Name).run(s, event)
	case "restart":
		s.restart()
	case "deliver":
		s.deliver(event.Payload)
	case "propose":
		s.propose(event.Command)
	case "read":
		if s.current.Lead != raft.None {
			s.read(event.Read)
		}
	case "change":
		s.change(Members(event.Members))
	case "transfer":
		s.transfer(event.Target)
	case "compact":
		s.compact(event.Index)
	case "persist":
		s.persist()
	case "apply_turn":
		s.applyNext()
	case "election_timeout":
		s.electionTimeout()
	case "heartbeat_timeout":
		s.heartbeatTimeout()
	case "contact_lost":
		s.loseContact()
	// The library has one timer for both.
	case "quorum_check", "transfer_timeout":
		s.leaderTimeout()
	case "lease_expired":
		s.expireLease(event.Round)
	}
}

// propose submits a client's command. Only a refusal is reported: the library returns no index, and
// may lose a proposal without notice.
func (s *server) propose(command string) {
	proposal := call{kind: pb.MsgProp, size: uint64(len(command)), tellsDrops: true}
	err := s.observe(proposal, func() error { return s.node.Propose([]byte(command)) })
	if errors.Is(err, raft.ErrProposalDropped) {
		s.out.Answers = []Answer{{Command: command, Outcome: "refused"}}
	}
	s.out.Redirect = OptionalID(s.otherLeader())
}

// proposeBatch submits several entries in one message.
func (s *server) proposeBatch(entries ...pbEntry) { s.step(newProposal(s.config.ID, entries)) }

func (s *server) transfer(target uint64) {
	s.do(call{kind: pb.MsgTransferLeader, from: target}, func() { s.node.TransferLeader(target) })
}

func (s *server) leads() bool { return s.current.leads() }

// otherLeader returns the leader that this server follows, or raft.None.
func (s *server) otherLeader() uint64 {
	if s.leads() {
		return raft.None
	}
	return s.current.Lead
}

func choose[T any](condition bool, ifTrue, ifFalse T) T {
	if condition {
		return ifTrue
	}
	return ifFalse
}
