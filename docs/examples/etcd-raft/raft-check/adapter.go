// An adapter that lets raft-ref drive etcd's RawNode and MemoryStorage.
package main

import (
	"encoding/binary"
	"io"
	"log"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"raftref/kit"
)

const electionTicks = 10

var (
	// Fields of raft.Config. One or two entries reach the small limits.
	async         = kit.NewSetting("AsyncStorageWrites", false, true)
	preVote       = kit.NewSetting("PreVote", false, true)
	checkQuorum   = kit.NewSetting("CheckQuorum", false, true).Shared()
	stepDown      = kit.NewSetting("StepDownOnRemoval", false, true).Shared()
	noForwarding  = kit.NewSetting("DisableProposalForwarding", false, false, true)
	messageBytes  = kit.NewSetting[uint64]("MaxSizePerMsg", 4096, 1, 24, 40, 4096, 0).Shared().Wide(1 << 20)
	applyBytes    = kit.NewSetting[uint64]("MaxCommittedSizePerReady", 0, 1, 24, 40, 4096).Shared().Wide(1 << 20)
	proposedBytes = kit.NewSetting[uint64]("MaxUncommittedEntriesSize", 0, 0, 0, 8).Wide(1 << 20)
	windowBytes   = kit.NewSetting[uint64]("MaxInflightBytes", 0, 0, 1).Wide(1 << 20)
	window        = kit.NewSetting("MaxInflightMsgs", 256, 1, 2, 3).Wide(4096)

	// Choices of the application.
	concurrent   = kit.NewSetting("step_during_ready", false, true) // as raft.Node does
	earlySend    = kit.NewSetting("leader_sends_early", false, true)
	earlyAdvance = kit.NewSetting("advance_before_apply", false, true)
	forgets      = kit.NewSetting("forget_leader", false, false, true)
	oldChanges   = kit.NewSetting("conf_change_v1", false, true)
	autoLeave    = kit.NewSetting("auto_leave", false, true).Shared()
	bootstraps   = kit.NewSetting("bootstrap", false, false, false, true).Shared()
	retriesReads = kit.NewSetting("retry_reads", false, false, true).Shared()

	// Private state of a RawNode.
	electionElapsed  = kit.Field[int]("raft.electionElapsed")
	heartbeatElapsed = kit.Field[int]("raft.heartbeatElapsed")
	unstableSnapshot = kit.Field[*pb.Snapshot]("raft.raftLog.unstable.snapshot")
	unstableEntries  = kit.Field[[]pb.Entry]("raft.raftLog.unstable.entries")
	progress         = kit.Field[tracker.ProgressTracker]("raft.trk")
	unsent           = kit.Field[[]pb.Message]("raft.msgs")
	unsentReplies    = kit.Field[[]pb.Message]("raft.msgsAfterAppend")
)

func main() {
	raft.SetLogger(&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}) // Panicf still panics
	kit.Run(kit.Library[*node, pb.Message, pb.Entry]{
		Name: "etcd raft", Start: start, Features: features,
		DescribeMessage: describeMessage, DescribeEntry: describeEntry,
		Ignore: []string{"randomizedElectionTimeout", "callStats", "logger"},
		Calls: []kit.Call[*node]{{Name: "delay_snapshot", Description: "the snapshot is unavailable once",
			Arms: true, Run: func(n *node, _ uint64) { n.delaysSnapshot = true }}},
		LeftOut: []string{"the goroutine of raft.Node", "lease reads", "DisableConfChangeValidation",
			"rejected changes", "Advance before a change is applied"},
	})
}

func features(s kit.Settings) kit.Features {
	return kit.Features{
		NoOp: true, PreVote: preVote.At(s), Sticky: checkQuorum.At(s), CheckQuorum: checkQuorum.At(s),
		FollowerReads: true, MayLoseReads: true, ReadRetries: retriesReads.At(s), ConcurrentCompaction: true,
		MembersOnApply: true, UniqueIDs: true, AutoLeave: autoLeave.At(s), Bootstraps: bootstraps.At(s),
		EmptyCommands: true, StopsWhenRemoved: !stepDown.At(s), // or a removed leader would lead forever
	}
}

// node is one running server.
type node struct {
	host                          *kit.Host[pb.Message, pb.Entry]
	raw                           *raft.RawNode
	memory                        *raft.MemoryStorage
	conf                          pb.ConfState // of the state machine, for its next snapshot
	awaitsAdvance, delaysSnapshot bool
}

func start(h *kit.Host[pb.Message, pb.Entry]) *node {
	n, disk := &node{host: h, memory: raft.NewMemoryStorage()}, h.Disk()
	n.Restored(disk.Snapshot)
	base := pb.SnapshotMetadata{Index: disk.Base().Index, Term: disk.Base().Term, ConfState: n.conf}
	n.store(pb.Snapshot{Metadata: base}, disk.Log())
	if disk.Snapshot.Index > base.Index {
		kit.Must(n.memory.CreateSnapshot(disk.Snapshot.Index, &n.conf, nil))
	}
	config := raft.Config{
		ID: h.ID, ElectionTick: electionTicks, HeartbeatTick: 2, Storage: storage{n}, Applied: disk.Snapshot.Index,
		AsyncStorageWrites: async.At(h), PreVote: preVote.At(h), CheckQuorum: checkQuorum.At(h),
		StepDownOnRemoval: stepDown.At(h), DisableProposalForwarding: noForwarding.At(h),
		MaxSizePerMsg: messageBytes.At(h), MaxCommittedSizePerReady: applyBytes.At(h),
		MaxInflightMsgs: window.At(h), MaxUncommittedEntriesSize: proposedBytes.At(h),
	}
	if limit := windowBytes.At(h); limit > 0 {
		config.MaxInflightBytes = max(limit, config.MaxSizePerMsg) // less is invalid
	}
	n.raw = kit.Must(raft.NewRawNode(&config))
	var peers []raft.Peer
	for _, id := range h.BootstrapVoters() {
		peers = append(peers, raft.Peer{ID: id})
	}
	if bootstraps.At(h) && len(peers) > 0 {
		kit.Check(n.raw.Bootstrap(peers))
	}
	return n
}

// storage is the node's MemoryStorage, which another thread may compact before any read.
type storage struct{ *node }

func (s storage) racing() *raft.MemoryStorage {
	s.host.Race()
	return s.memory
}

func (s storage) FirstIndex() (uint64, error)                  { return s.racing().FirstIndex() }
func (s storage) LastIndex() (uint64, error)                   { return s.racing().LastIndex() }
func (s storage) Term(i uint64) (uint64, error)                { return s.racing().Term(i) }
func (s storage) Entries(lo, hi, n uint64) ([]pb.Entry, error) { return s.racing().Entries(lo, hi, n) }

func (s storage) InitialState() (pb.HardState, pb.ConfState, error) {
	disk := s.host.Disk()
	return pb.HardState{Term: disk.Term, Vote: disk.Vote, Commit: disk.Commit}, s.conf, nil
}

func (s storage) Snapshot() (pb.Snapshot, error) {
	if s.delaysSnapshot {
		s.delaysSnapshot = false
		return pb.Snapshot{}, raft.ErrSnapshotTemporarilyUnavailable
	}
	return s.racing().Snapshot()
}

// Flush is the application's loop from doc.go. Done continues it.
func (n *node) Flush() bool {
	if n.awaitsAdvance || !n.raw.HasReady() {
		return false
	}
	rd := n.raw.Ready()
	for _, read := range rd.ReadStates {
		n.host.ReadReady(binary.BigEndian.Uint64(read.RequestCtx), read.Index)
	}
	if async.At(n.host) {
		n.route(rd.Messages)
	} else {
		n.handle(rd)
	}
	return true
}

// route passes messages to the threads of AsyncStorageWrites, or to the network.
func (n *node) route(messages []pb.Message) {
	for _, m := range messages {
		switch m.To {
		case raft.LocalAppendThread:
			write := raft.Ready{HardState: pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}, Entries: m.Entries}
			if m.Snapshot != nil {
				write.Snapshot = *m.Snapshot
			}
			write.MustSync = len(m.Responses) > 0
			n.save(write, m.Responses)
		case raft.LocalApplyThread:
			n.host.Apply(m.Entries...)
			n.host.AfterApply(m.Responses)
		default:
			n.host.Send(m)
		}
	}
}

// handle writes and applies a Ready in parallel. An established leader may also send meanwhile.
func (n *node) handle(rd raft.Ready) {
	n.awaitsAdvance = true
	if s := n.Status(); earlySend.At(n.host) && s.Role == kit.Leader && s.Term == n.host.Disk().Term {
		n.host.Send(rd.Messages...)
		rd.Messages = nil
	}
	n.host.Apply(rd.CommittedEntries...)
	n.save(rd, rd.Messages)
}

// save writes in the README's order, and holds the messages back only if it must.
func (n *node) save(rd raft.Ready, messages []pb.Message) {
	h := n.host
	saveLog := func() {
		h.SaveEntries(rd.Entries...)
		if !raft.IsEmptyHardState(rd.HardState) {
			h.SaveState(rd.Term, rd.Vote, rd.Commit)
		}
	}
	if snapshot := describeSnapshot(&rd.Snapshot); snapshot != nil {
		h.Atomically(func() { // raft cannot start from a snapshot without its commit index
			h.SaveSnapshot(*snapshot)
			saveLog()
		})
		h.Restore(*snapshot)
	} else if saveLog(); !rd.MustSync {
		h.Send(messages...)
		n.Done(rd)
		return
	}
	if !async.At(h) && !concurrent.At(h) {
		h.Sync()
	}
	h.AfterSave(rd)
	h.SendAfterSave(messages...)
}

// advance is the token for a Ready that is saved and applied.
type advance raft.Ready

func (n *node) Done(token any) {
	switch t := token.(type) {
	case raft.Ready: // it is saved, and only now readable
		n.store(t.Snapshot, t.Entries)
		switch h := n.host; {
		case async.At(h):
			if !raft.IsEmptySnap(t.Snapshot) {
				h.WaitForApply() // the response says that the snapshot is applied
			}
		case earlyAdvance.At(h) && !slices.ContainsFunc(t.CommittedEntries, isChange):
			n.Done(advance(t)) // only commands may lag, since raft now counts all as applied
		case concurrent.At(h):
			h.AfterApply(advance(t))
		default:
			h.WaitForApply()
			n.Done(advance(t))
		}
	case advance:
		n.awaitsAdvance = false
		n.raw.Advance(raft.Ready(t))
	case []pb.Message: // the responses of the apply thread
		n.host.Send(t...)
	}
}

func (n *node) store(snapshot pb.Snapshot, entries []pb.Entry) {
	if !raft.IsEmptySnap(snapshot) {
		kit.Check(n.memory.ApplySnapshot(snapshot))
	}
	kit.Check(n.memory.Append(entries))
}

func (n *node) Applied(e pb.Entry) {
	if isChange(e) {
		n.conf = *n.raw.ApplyConfChange(decodeChange(e))
	}
}

func (n *node) Restored(s kit.Snapshot) {
	n.conf = pb.ConfState{Voters: s.Members.Voters} // the kit's first snapshot has no Data
	if s.Data != nil {
		n.conf = s.Data.(pb.ConfState)
	}
}

func (n *node) Compact(s kit.Snapshot, index uint64) {
	if term, _ := n.memory.Term(s.Index); term != s.Term || index > n.raw.BasicStatus().Applied {
		return // MemoryStorage leaves these checks to its caller
	}
	if s.Index > n.host.Disk().Snapshot.Index {
		kit.Must(n.memory.CreateSnapshot(s.Index, &n.conf, nil))
	}
	if index > n.host.Disk().Base().Index {
		kit.Check(n.memory.Compact(index))
	}
	s.Data = n.conf
	n.host.SaveCompaction(s, index)
}

func (n *node) Timeout(timer kit.Timer) {
	if timer == kit.ContactTimer && forgets.At(n.host) {
		kit.Check(n.raw.ForgetLeader())
		return
	}
	kit.Tick(timer, electionElapsed(n.raw), heartbeatElapsed(n.raw), electionTicks, n.raw.Tick)
}

// An error from these calls only means that raft has dropped the request.
func (n *node) Step(_ uint64, m pb.Message)     { _ = n.raw.Step(m) }
func (n *node) Propose(command []byte) bool     { return n.raw.Propose(command) == nil }
func (n *node) Campaign()                       { _ = n.raw.Campaign() }
func (n *node) Change(c kit.Change)             { _ = n.raw.ProposeConfChange(n.encode(false, c)) }
func (n *node) EnterJoint(cs []kit.Change)      { _ = n.raw.ProposeConfChange(n.encode(true, cs...)) }
func (n *node) LeaveJoint()                     { _ = n.raw.ProposeConfChange(pb.ConfChangeV2{}) }
func (n *node) Read(id uint64)                  { n.raw.ReadIndex(binary.BigEndian.AppendUint64(nil, id)) }
func (n *node) Transfer(target uint64)          { n.raw.TransferLeader(target) }
func (n *node) Transferee() uint64              { return n.raw.BasicStatus().LeadTransferee }
func (n *node) Unreachable(peer uint64)         { n.raw.ReportUnreachable(peer) }
func (n *node) SnapshotSent(to uint64, ok bool) { n.raw.ReportSnapshot(to, outcomes[ok]) }
func (n *node) Members() kit.Members            { return describeMembers(progress(n.raw).ConfState()) }

func (n *node) ProposeBatch(proposals []kit.Proposal) {
	entries := make([]pb.Entry, len(proposals))
	for i, p := range proposals {
		if entries[i].Data = p.Command; p.Change != nil {
			kind, data, err := pb.MarshalConfChange(n.encode(false, *p.Change))
			kit.Check(err)
			entries[i] = pb.Entry{Type: kind, Data: data}
		}
	}
	_ = n.raw.Step(pb.Message{Type: pb.MsgProp, From: n.host.ID, Entries: entries})
}

func (n *node) Status() kit.Status {
	s := n.raw.BasicStatus()
	return kit.Status{Role: roles[s.RaftState], Term: s.Term, Vote: s.Vote, Commit: s.Commit, Leader: s.Lead}
}

func (n *node) Unflushed() (*kit.Snapshot, []pb.Entry, []pb.Message) {
	messages := slices.Concat(*unsent(n.raw), *unsentReplies(n.raw))
	return describeSnapshot(*unstableSnapshot(n.raw)), *unstableEntries(n.raw), messages
}

var (
	outcomes = map[bool]raft.SnapshotStatus{true: raft.SnapshotFinish, false: raft.SnapshotFailure}
	roles    = map[raft.StateType]kit.Role{raft.StateFollower: kit.Follower, raft.StateLeader: kit.Leader,
		raft.StateCandidate: kit.Candidate, raft.StatePreCandidate: kit.PreCandidate}
	changeTypes = []pb.ConfChangeType{kit.Voter: pb.ConfChangeAddNode,
		kit.Learner: pb.ConfChangeAddLearnerNode, kit.NonMember: pb.ConfChangeRemoveNode}
	kinds = map[pb.MessageType]kit.Kind{
		pb.MsgVote: kit.RequestVote, pb.MsgVoteResp: kit.RequestVoteReply,
		pb.MsgPreVote: kit.PreVote, pb.MsgPreVoteResp: kit.PreVoteReply, pb.MsgTimeoutNow: kit.TimeoutNow,
		pb.MsgApp: kit.AppendEntries, pb.MsgAppResp: kit.AppendEntriesReply, pb.MsgSnap: kit.InstallSnapshot,
		pb.MsgHeartbeat: kit.Heartbeat, pb.MsgHeartbeatResp: kit.HeartbeatReply,
		pb.MsgReadIndex: kit.ReadIndex, pb.MsgReadIndexResp: kit.ReadIndexReply,
		pb.MsgProp: kit.Forwarded, pb.MsgTransferLeader: kit.Forwarded,
	}
)

func (n *node) encode(joint bool, changes ...kit.Change) pb.ConfChangeI {
	var cc pb.ConfChangeV2
	for _, c := range changes {
		cc.Changes = append(cc.Changes, pb.ConfChangeSingle{Type: changeTypes[c.To], NodeID: c.ID})
	}
	switch {
	case !joint && oldChanges.At(n.host):
		return pb.ConfChange{Type: cc.Changes[0].Type, NodeID: cc.Changes[0].NodeID}
	case joint && !autoLeave.At(n.host):
		cc.Transition = pb.ConfChangeTransitionJointExplicit
	case joint && len(changes) == 1: // for several changes, this is the default
		cc.Transition = pb.ConfChangeTransitionJointImplicit
	}
	return cc
}

func isChange(e pb.Entry) bool { return e.Type != pb.EntryNormal }

func decodeChange(e pb.Entry) (cc pb.ConfChangeV2) {
	if e.Type == pb.EntryConfChange {
		var old pb.ConfChange
		kit.Check(old.Unmarshal(e.Data))
		return old.AsV2()
	}
	kit.Check(cc.Unmarshal(e.Data))
	return cc
}

func describeEntry(e pb.Entry, members kit.Members) kit.Entry {
	if !isChange(e) {
		return kit.Entry{Index: e.Index, Term: e.Term, Command: e.Data}
	}
	cc := decodeChange(e)
	if len(cc.Changes) > 1 || cc.Transition != pb.ConfChangeTransitionAuto {
		members = members.EnterJoint()
	} else if len(cc.Changes) == 0 {
		members = members.LeaveJoint()
	}
	for _, c := range cc.Changes {
		members = members.With(c.NodeID, kit.Suffrage(slices.Index(changeTypes, c.Type)))
	}
	return kit.Entry{Index: e.Index, Term: e.Term, Members: members}
}

func describeMessage(m pb.Message) kit.Message[pb.Entry] {
	d := kit.Message[pb.Entry]{Kind: kinds[m.Type], Name: m.Type.String(), To: m.To, Term: m.Term,
		Index: m.Index, LogTerm: m.LogTerm, Commit: m.Commit, Entries: m.Entries, Rejected: m.Reject,
		ByTransfer: string(m.Context) == "CampaignTransfer"}
	if s := describeSnapshot(m.Snapshot); s != nil {
		d.Index, d.LogTerm, d.Members = s.Index, s.Term, s.Members
	} else if d.Kind == kit.ReadIndex || d.Kind == kit.ReadIndexReply {
		d.Read = binary.BigEndian.Uint64(m.Entries[0].Data)
	}
	return d
}

func describeSnapshot(s *pb.Snapshot) *kit.Snapshot {
	if s == nil || raft.IsEmptySnap(*s) {
		return nil
	}
	m := s.Metadata
	return &kit.Snapshot{Index: m.Index, Term: m.Term, Members: describeMembers(m.ConfState), Data: m.ConfState}
}

func describeMembers(c pb.ConfState) kit.Members {
	return kit.Members{Voters: c.Voters, Outgoing: c.VotersOutgoing, Learners: kit.Union(c.Learners, c.LearnersNext)}
}
