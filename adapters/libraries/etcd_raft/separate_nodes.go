// This file tests those promises of the documentation of etcd's Raft library that the cluster runs
// of the checker raft-ref cannot show: on invalid settings, Bootstrap, single ticks, snapshot data,
// leases and memory.
//
// Each test makes separate nodes, and discards them. A server of the cluster runs the tests as an
// event, and its require reports a broken promise to raft-ref. get, set and pass convert protobuf
// values for any version of the library. patience is the number of election timeouts that the
// library gets where its documentation sets no limit, and isBefore36 marks its versions before 3.6.

package main

import (
	"math"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"raftref/kit"
)

var (
	validatesConfig = promise("validates-config", "raft.go, Config",
		"A node does not start with settings that the documentation forbids, indexes outside its log, or impossible members.")
	refusesMisuse = promise("refuses-misuse", "rawnode.go, RawNode.Ready and Advance; raft.go, Config.DisableConfChangeValidation and commitTo",
		"A node stops on calls in a forbidden order, an invalid change, or a sign that its log was lost.")
	bootstrap = promise("bootstrap", "bootstrap.go, RawNode.Bootstrap; node.go, StartNode",
		"Bootstrap needs peers and an empty Storage, and commits a ConfChangeAddNode for each peer.")
	electionTick = promise("election-tick", "raft.go, Config.ElectionTick",
		"An election timeout is at least ElectionTick, and is drawn for each election; a leader's timeout, and a follower's contact, last ElectionTick.")
	tickQuiesced = promise("tick-quiesced", "rawnode.go, RawNode.TickQuiesced",
		"TickQuiesced advances the clock, and does nothing else.")
	boundedMemory = promise("bounded-memory", "read_only.go, readOnly; log_unstable.go, unstable; tracker/inflights.go, Inflights",
		"A node keeps nothing of the commands and reads that it has finished.")
	leaseReads = promise("lease-reads", "raft.go, ReadOnlyLeaseBased; node.go, Node.ForgetLeader",
		"With leases, a read gets the commit index once an entry of the term is committed, and ForgetLeader does nothing.")
)

const shortElection, shortHeartbeat = 5, 2

// separateConfig returns valid settings for server 1, with a log that begins after base.
func separateConfig(base uint64, voters ...uint64) *raft.Config {
	return &raft.Config{ID: 1, ElectionTick: shortElection, HeartbeatTick: shortHeartbeat, CheckQuorum: true,
		MaxSizePerMsg: 4096, MaxInflightMsgs: 256, Storage: initialImage(voters, Position{Index: base, Term: min(base, 1)}).load()}
}

// A separateNode is a node outside the cluster.
type separateNode struct {
	*raft.RawNode
	storage writable
}

type writable interface{ save(update) }

func newSeparate(config *raft.Config) separateNode {
	return separateNode{kit.Must(raft.NewRawNode(config)), config.Storage.(writable)}
}

// drain handles the node's work, and returns its messages, reads and committed entries.
func (n separateNode) drain() (all raft.Ready) {
	for i := 0; i < 10 && n.HasReady(); i++ {
		ready := n.Ready()
		n.storage.save(update{ready.HardState, ready.Snapshot, ready.Entries})
		all.Messages, all.ReadStates = append(all.Messages, ready.Messages...), append(all.ReadStates, ready.ReadStates...)
		if !raft.IsEmptySnap(ready.Snapshot) {
			all.Snapshot = ready.Snapshot
		}
		all.CommittedEntries = append(all.CommittedEntries, ready.CommittedEntries...)
		n.Advance(ready)
	}
	return all
}

// receive passes a message of server 2 in the node's term, and returns the resulting work.
func (n separateNode) receive(kind pb.MessageType, index uint64) raft.Ready {
	m := newMessage(kind, 2, get(n.BasicStatus().Term))
	m.Index, m.Commit = set(index), set(index)
	kit.Check(n.Step(m))
	return n.drain()
}

func (n separateNode) elect() {
	kit.Check(n.Campaign())
	n.drain()
	n.receive(pb.MsgVoteResp, 0)
}

// ticksUntil returns the number of ticks until a condition holds, or a number that is too high.
func (n separateNode) ticksUntil(holds func() bool) (ticks int) {
	for ; ticks < patience*shortElection && !holds(); ticks++ {
		n.Tick()
	}
	return ticks
}

func (s *server) checkSeparateNodes() {
	s.checkValidation()
	s.checkMisuse()
	s.checkStorageErrors()
	s.checkBootstrap()
	s.checkTicks()
	s.checkProbing()
	s.checkContact()
	s.checkSnapshotContent()
	s.checkWithoutValidation()
	s.checkBusyNode()
	s.checkLeases()
	s.checkMemory()
}

func (s *server) checkValidation() {
	refuses := func(field string, value any) {
		config := separateConfig(1, 1, 2)
		config.CheckQuorum = false
		if setField(config, field, value) {
			s.require(validatesConfig, panics(func() { kit.Must(raft.NewRawNode(config)) }), "an invalid %s is accepted", field)
		}
	}
	refuses("ID", 0)
	refuses("HeartbeatTick", 0)
	refuses("ElectionTick", shortHeartbeat)
	refuses("MaxInflightMsgs", 0)
	// That is just below MaxSizePerMsg. The next ones are a lease without CheckQuorum, and an index
	// beyond the log.
	refuses("MaxInflightBytes", 4095)
	refuses("ReadOnlyOption", raft.ReadOnlyLeaseBased)
	refuses("Applied", 2)
	refuses("Storage", nil)
	if !isBefore36 {
		refuses("ID", uint64(math.MaxUint64))
	}
	// These commit indexes lie before the snapshot, and beyond the log.
	for _, commit := range []uint64{1, 3} {
		disk := initialImage([]uint64{1}, Position{Index: 2, Term: 1})
		disk.Commit = commit
		refuses("Storage", disk.load())
	}
	for _, voters := range [][]uint64{nil, {1, 2}} { // no voter, and a voter that is a learner
		disk := initialImage(voters, Position{Index: 2, Term: 1})
		disk.snapshot.conf.Learners = []uint64{1}
		refuses("Storage", disk.load())
	}
}

func (s *server) checkMisuse() {
	refuses := func(what string, isAsync bool, misuse func(separateNode)) {
		config := separateConfig(1, 1)
		setField(config, "AsyncStorageWrites", isAsync)
		n := newSeparate(config)
		s.require(refusesMisuse, panics(func() { misuse(n) }), "the node accepts %s", what)
	}
	proposal := func(entries ...pbEntry) func(separateNode) {
		return func(n separateNode) {
			kit.Check(n.Campaign())
			n.drain()
			kit.Check(n.Step(newProposal(1, entries)))
		}
	}
	refuses("a proposal without entries", false, proposal())
	for _, kind := range []pb.EntryType{pb.EntryConfChange, pb.EntryConfChangeV2} {
		refuses("an unreadable change", false, proposal(pass(&pb.Entry{Type: set(kind), Data: []byte{0xff}})))
	}
	refuses("the removal of the last voter", false, func(n separateNode) { n.ApplyConfChange(changeV1(pb.ConfChangeRemoveNode, 1, nil)) })
	refuses("an unknown transition", false, func(n separateNode) {
		n.ApplyConfChange(&pb.ConfChangeV2{Transition: set(pb.ConfChangeTransition(99))})
	})
	refuses("a commit index beyond its log", false, func(n separateNode) {
		n.receive(pb.MsgHeartbeat, 9)
		if get(n.BasicStatus().Commit) == 1 {
			panic("ignoring it is safe, too")
		}
	})
	if !isBefore36 {
		refuses("Advance with AsyncStorageWrites", true, func(n separateNode) { n.Advance(n.Ready()) })
		refuses("a second Ready before Advance", false, func(n separateNode) { kit.Check(n.Campaign()); n.Ready(); n.Ready() })
	}
}

func (s *server) checkBootstrap() {
	peers := []raft.Peer{{ID: 1, Context: []byte("one")}, {ID: 2, Context: []byte("two")}}
	used := newSeparate(separateConfig(1, 1))
	s.require(bootstrap, used.Bootstrap(peers) != nil && !used.HasReady(), "a used Storage is bootstrapped")
	s.require(bootstrap, panics(func() { spawn(raft.StartNode(separateConfig(0), nil).Stop) }), "StartNode accepts an empty list of peers")
	spawn(func() {
		started := raft.StartNode(separateConfig(1, 1), peers)
		defer started.Stop()
		s.require(bootstrap, len(started.Status().Config.Voters[0]) == 1, "StartNode changes the members of a used Storage")
	})

	n := newSeparate(separateConfig(0))
	s.require(bootstrap, n.Bootstrap(nil) != nil, "Bootstrap accepts an empty list of peers")
	repeat(2*shortElection, n.Tick)
	s.require(campaigns, !n.HasReady(), "a node without members has work")
	kit.Check(n.Bootstrap(peers))
	s.require(bootstrap, len(n.Status().Config.Voters[0]) == len(peers), "the peers are not voters at once")
	s.require(bootstrap, get(n.BasicStatus().Term) > 0, "the node is in term 0, behind its entries")
	var added []raft.Peer
	for _, entry := range n.drain().CommittedEntries {
		if change := changeIn(entry); change != nil && get(change.AsV2().Changes[0].Type) == pb.ConfChangeAddNode {
			added = append(added, raft.Peer{ID: changedServer(change.AsV2().Changes[0]), Context: change.AsV2().Context})
		}
	}
	s.require(bootstrap, isSame(added, peers), "Bootstrap commits %v, not %v", added, peers)
}

func (s *server) checkTicks() {
	// The library's timeouts are random. Of 150, each value occurs but for a chance below 1e-11.
	n := newSeparate(separateConfig(1, 1, 2))
	shortest := math.MaxInt
	longest := 0
	for range 150 {
		term := get(n.BasicStatus().Term)
		ticks := n.ticksUntil(func() bool { return get(n.BasicStatus().Term) > term })
		shortest = min(shortest, ticks)
		longest = max(longest, ticks)
	}
	s.require(electionTick, shortElection <= shortest && longest < patience*shortElection,
		"the election timeouts are too short or too long")
	if first := sampleTimeouts([]uint64{1}); first != nil && slices.Min(first[0]) < slices.Max(first[0]) { // or TIMER-VARIES fails
		s.require(electionTick, shortest < longest, "a node keeps its first election timeout")
	}

	n = newSeparate(separateConfig(1, 1, 2))
	if quiesced, exists := any(n).(interface{ TickQuiesced() }); exists { // it is deprecated
		repeat(patience*shortElection, quiesced.TickQuiesced)
		s.require(tickQuiesced, n.ticksUntil(n.HasReady) == 1, "the next Tick is not the one that starts an election")
	}
	n.elect()
	longest = 0
	for range 2 * shortElection { // one of the heartbeats falls on a quorum check
		longest = max(longest, n.ticksUntil(func() bool { return lastOf(n.drain().Messages, pb.MsgHeartbeat, 2) != nil }))
		n.receive(pb.MsgHeartbeatResp, 0)
	}
	s.require(heartbeats, longest == shortHeartbeat, "heartbeats follow after up to %d ticks, not %d", longest, shortHeartbeat)
	n.TransferLeader(2)
	ticks := n.ticksUntil(func() bool { return n.BasicStatus().LeadTransferee == raft.None })
	s.require(electionTick, ticks == shortElection, "a transfer ends after %d ticks, not %d", ticks, shortElection)
	ticks = n.ticksUntil(func() bool { return n.BasicStatus().RaftState != raft.StateLeader })
	s.require(electionTick, ticks <= shortElection, "a leader without replies stays for two election timeouts")
}

// checkProbing checks a follower that has all entries, so that no stall would show a missing probe.
func (s *server) checkProbing() {
	if isBefore36 {
		return
	}
	n := newSeparate(separateConfig(1, 1, 2))
	n.elect()
	n.receive(pb.MsgAppResp, 2)
	n.ReportUnreachable(2)
	ticks := n.ticksUntil(func() bool { return lastOf(n.receive(pb.MsgHeartbeatResp, 0).Messages, pb.MsgApp, 2) != nil })
	s.require(resumesReplication, ticks < patience*shortElection, "a follower in StateProbe gets no append in %d election timeouts", patience)
}

// checkContact counts the ticks for which a learner, which never campaigns, stays with its leader.
func (s *server) checkContact() {
	n := newSeparate(separateConfig(1, 2, 3))
	n.ApplyConfChange(changeV1(pb.ConfChangeAddLearnerNode, 1, nil))
	n.receive(pb.MsgHeartbeat, 0)
	ticks := n.ticksUntil(func() bool {
		kit.Check(n.Step(newMessage(pb.MsgVote, 3, 2)))
		return n.BasicStatus().Lead == raft.None
	})
	s.require(electionTick, ticks == shortElection, "a learner ignores candidates for %d ticks, not %d", ticks, shortElection)
}

// checkSnapshotContent passes a snapshot with data and every kind of member from a leader to a follower.
func (s *server) checkSnapshotContent() {
	conf := &pb.ConfState{Voters: []uint64{1, 2, 3}, VotersOutgoing: []uint64{1, 2, 4},
		Learners: []uint64{5}, LearnersNext: []uint64{4}, AutoLeave: set(true)}
	metadata := &pb.SnapshotMetadata{Index: set[uint64](5), Term: set[uint64](1), ConfState: pass(conf)}
	snapshot := pass(&pb.Snapshot{Metadata: pass(metadata), Data: []byte("state")})
	expected := encoding(snapshot)
	first := separateConfig(0)
	second := separateConfig(0)
	first.Storage.(writable).save(update{hard: pass(&pb.HardState{Term: metadata.Term, Commit: metadata.Index}), snapshot: snapshot})
	first.MaxSizePerMsg = math.MaxUint64
	second.ID = 2
	nodes := [2]separateNode{newSeparate(first), newSeparate(second)}
	kit.Check(nodes[0].Campaign())
	for turn := range 4 * patience * shortElection {
		work := nodes[turn%2].drain()
		if !raft.IsEmptySnap(work.Snapshot) {
			s.require(restoresSnapshot, encoding(work.Snapshot) == expected, "the follower's snapshot differs from the leader's")
			return
		}
		for _, m := range work.Messages {
			if get(m.To) <= 2 {
				_ = nodes[1-turn%2].Step(m)
			}
		}
		if turn%2 == 0 && len(work.Messages) == 0 {
			nodes[0].Tick()
		}
	}
	s.require(restoresSnapshot, false, "a follower with an empty log gets no snapshot")
}

func (s *server) checkWithoutValidation() {
	config := separateConfig(1, 1, 2)
	if !setField(config, "DisableConfChangeValidation", true) {
		return
	}
	n := newSeparate(config)
	n.elect()
	repeat(2, func() { _ = n.ProposeConfChange(changeV1(pb.ConfChangeAddLearnerNode, 3, nil)) })
	entries := n.Ready().Entries
	s.require(acceptsChange, len(entries) == 2 && isChange(entries[1]), "with DisableConfChangeValidation, a second change is refused")
}

func (s *server) checkLeases() {
	config := separateConfig(1, 1, 2)
	config.ReadOnlyOption = raft.ReadOnlyLeaseBased
	n := newSeparate(config)
	n.receive(pb.MsgHeartbeat, 0)
	if hasForgetLeader {
		kit.Check(any(n).(forgetter).ForgetLeader())
		s.require(leaseReads, n.BasicStatus().Lead == 2, "a follower forgets its leader")
	}
	s.require(readStates, len(n.receive(pb.MsgReadIndexResp, 1).ReadStates) == 0, "a reply without a context yields one")
	n.elect()
	n.ReadIndex([]byte("early"))
	s.require(leaseReads, len(n.drain().ReadStates) == 0, "a new leader answers at once")
	n.receive(pb.MsgAppResp, 2)
	n.ReadIndex([]byte("own"))
	forwarded := newMessage(pb.MsgReadIndex, 2, 0)
	forwarded.Entries = []pbEntry{commandEntry("forwarded")}
	kit.Check(n.Step(forwarded))
	work := n.drain()
	for _, read := range work.ReadStates {
		s.require(leaseReads, read.Index == 2 && string(read.RequestCtx) == "own", "the read %s gets index %d", read.RequestCtx, read.Index)
	}
	s.require(leaseReads, len(work.Messages) > 0, "a follower's read is ignored")
	for _, m := range work.Messages {
		s.require(leaseReads, get(m.Type) != pb.MsgReadIndexResp || get(m.Index) == 2, "a follower gets index %d, not 2", get(m.Index))
	}
}

// checkMemory compares the size of all fields of two nodes, before and after many more requests.
func (s *server) checkMemory() {
	second := separateConfig(1, 1, 2)
	second.ID = 2
	nodes := []separateNode{newSeparate(separateConfig(1, 1, 2)), newSeparate(second)}
	exchange := func() {
		for turn := range 8 {
			for _, m := range nodes[turn%2].drain().Messages {
				_ = nodes[1-turn%2].Step(m)
			}
		}
	}
	kit.Check(nodes[0].Campaign())
	exchange()
	number := byte(0)
	sizeAfter := func(requests int) int {
		for range requests {
			number++
			_ = nodes[number%2].Propose([]byte{number})
			nodes[number%2].ReadIndex([]byte{number})
			exchange()
		}
		for range 4 * shortElection * shortHeartbeat { // work may wait for heartbeats; both timers end as they began
			nodes[0].Tick()
			exchange()
		}
		return len(encoding(nodes[0].RawNode)) + len(encoding(nodes[1].RawNode))
	}
	// A buffer may grow once. A leak grows in both periods.
	first, middle, last := sizeAfter(4), sizeAfter(12), sizeAfter(12)
	s.require(boundedMemory, middle <= first || last <= middle, "the fields of the nodes grow with each request")
}

func repeat(times int, work func()) {
	for range times {
		work()
	}
}
