// An adapter for raft-ref. It drives raft.Peer as engine.go and node.go do, together with
// dragonboat's own LogReader, message codec and rules for changes of members.
package main

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	_ "unsafe" // for go:linkname

	"github.com/lni/dragonboat/v3/config"
	"github.com/lni/dragonboat/v3/internal/logdb"
	"github.com/lni/dragonboat/v3/internal/raft"
	"github.com/lni/dragonboat/v3/internal/rsm"
	"github.com/lni/dragonboat/v3/logger"
	"github.com/lni/dragonboat/v3/raftio"
	pb "github.com/lni/dragonboat/v3/raftpb"
	"raftref/kit"
)

const clusterID, electionTicks, heartbeatTicks = 1, 20, 2

var (
	checkQuorum = kit.NewSetting("CheckQuorum", false, true).Shared()
	// An entry counts as 128 bytes plus its command, so the small limits hold one and two entries.
	batchBytes = kit.NewSetting[uint64]("MaxEntrySize", 64<<20, 200, 330).Shared().Wide(256 << 10)
	sliceSize  = kit.NewSetting[uint64]("InMemEntrySliceSize", 512, 4, 4, 2, 16, 16).Shared()
	gcTicks    = kit.NewSetting[uint64]("InMemGCTimeout", math.MaxUint64, 1).Shared()
	// A full apply queue makes the Peer hold committed entries back.
	shortQueue = kit.NewSetting("short_apply_queue", false, false, true)
)

// Package raft copies settings.Soft before main runs, so start must set the copies.
//
//go:linkname maxEntrySize github.com/lni/dragonboat/v3/internal/raft.maxEntrySize
//go:linkname maxApplySize github.com/lni/dragonboat/v3/internal/raft.maxEntriesToApplySize
//go:linkname entrySliceSize github.com/lni/dragonboat/v3/internal/raft.entrySliceSize
//go:linkname minSliceSize github.com/lni/dragonboat/v3/internal/raft.minEntrySliceSize
//go:linkname inMemGcTimeout github.com/lni/dragonboat/v3/internal/raft.inMemGcTimeout
var maxEntrySize, maxApplySize, entrySliceSize, minSliceSize, inMemGcTimeout uint64

// Private fields of raft.Peer and rsm.StateMachine.
var (
	role          = kit.Field[raft.State]("raft.state")
	term          = kit.Field[uint64]("raft.term")
	vote          = kit.Field[uint64]("raft.vote")
	commit        = kit.Field[uint64]("raft.log.committed")
	leader        = kit.Field[uint64]("raft.leaderID")
	transferee    = kit.Field[uint64]("raft.leaderTransferTarget")
	electionTick  = kit.Field[uint64]("raft.electionTick")
	heartbeatTick = kit.Field[uint64]("raft.heartbeatTick")
	dropped       = kit.Field[[]pb.Entry]("raft.droppedEntries")
	voters        = kit.Field[reflect.Value]("raft.remotes")
	observers     = kit.Field[reflect.Value]("raft.observers")
	smMembers     = kit.Field[*pb.Membership]("members.members")
	smIndex       = kit.Field[uint64]("index")
	smApplied     = kit.Field[uint64]("lastApplied.index")
)

func main() {
	logger.SetLoggerFactory(func(string) logger.ILogger { return quietLogger{} })
	kit.Run(kit.Library[*node, pb.Message, pb.Entry]{
		Name:  "dragonboat",
		Start: start,
		Features: func(s kit.Settings) kit.Features {
			return kit.Features{NoOp: true, FollowerReads: true, Sticky: checkQuorum.At(s),
				CheckQuorum: checkQuorum.At(s), MembersOnApply: true, UniqueIDs: true,
				StopsWhenRemoved: true, Bootstraps: true, StartsOnJoin: true, EmptyCommands: true}
		},
		DescribeMessage: describeMessage,
		DescribeEntry:   describeEntry,
		Ignore:          []string{"randomizedElectionTimeout", "tickCount", "matched", "taskQ", "sessions"},
		LeftOut: []string{"witnesses", "quiescence", "rate limits", "client sessions",
			"on-disk state machines", "OrderedConfigChange"},
	})
}

// node is one running server.
type node struct {
	host *kit.Host[pb.Message, pb.Entry]
	peer *raft.Peer
	log  *logdb.LogReader
	sm   *rsm.StateMachine // gets only the changes of members, which it accepts or rejects
	// The last entry passed to the apply thread, and the last that an update has named as applied.
	pushed, confirmed uint64
}

// start follows replayLog and startRaft in node.go.
func start(host *kit.Host[pb.Message, pb.Entry]) *node {
	maxEntrySize, maxApplySize = batchBytes.At(host), batchBytes.At(host)
	entrySliceSize, minSliceSize, inMemGcTimeout = sliceSize.At(host), sliceSize.At(host)/4, gcTicks.At(host)
	cfg := config.Config{ClusterID: clusterID, NodeID: host.ID, CheckQuorum: checkQuorum.At(host),
		ElectionRTT: electionTicks, HeartbeatRTT: heartbeatTicks, IsObserver: host.JoinedAs() == kit.Learner}

	disk, base := host.Disk(), host.Disk().Snapshot.Index
	n := &node{host: host, log: logdb.NewLogReader(clusterID, host.ID, storage{host: host}), pushed: base}
	if base > 0 {
		kit.Check(n.log.ApplySnapshot(makeSnapshot(disk.Snapshot)))
	}
	n.log.SetState(pb.State{Term: disk.Term, Vote: disk.Vote, Commit: disk.Commit})
	n.log.SetRange(base+1, disk.LastIndex()-base)

	var founders []raft.PeerAddress
	for _, id := range host.BootstrapVoters() {
		founders = append(founders, raft.PeerAddress{NodeID: id, Address: fmt.Sprint(id)})
	}
	// node.go also takes a restart with an empty disk as new. That only raises term 0 to 1,
	// which is harmless, but raft-ref would report it.
	n.peer = raft.Launch(cfg, n.log, nil, founders, len(founders) > 0, host.IsNew())
	n.sm = rsm.NewStateMachine(noApplication{}, nil, cfg, smOwner{node: n}, nil)
	if base > 0 {
		n.Restored(disk.Snapshot)
	}
	return n
}

// Flush follows processSteps in engine.go.
func (n *node) Flush() bool {
	h, applied := n.host, n.host.Machine().Index
	n.peer.NotifyRaftLastApplied(applied)
	hasRoom := !shortQueue.At(h) || applied == n.pushed
	if !n.peer.HasUpdate(hasRoom) && applied == n.confirmed {
		return false
	}
	update := n.peer.GetUpdate(hasRoom, applied)
	n.confirmed = applied
	if update.FastApply {
		n.apply(update)
	}
	var afterSave []pb.Message
	for _, m := range update.Messages {
		if m.Type == pb.Replicate { // a leader writes in parallel with its followers
			h.Send(m)
		} else {
			afterSave = append(afterSave, m)
		}
	}
	for _, read := range update.ReadyToReads {
		if id := read.SystemCtx.Low; read.SystemCtx == readContext(id) {
			h.ReadReady(id, read.Index)
		}
	}
	for _, context := range update.DroppedReadIndexes {
		h.ReadFailed(context.Low)
	}
	h.Atomically(func() { // SaveRaftState is one write batch
		if !pb.IsEmptySnapshot(update.Snapshot) {
			h.SaveSnapshot(describeSnapshot(update.Snapshot))
		}
		h.SaveEntries(update.EntriesToSave...)
		if !pb.IsEmptyState(update.State) {
			h.SaveState(update.Term, update.Vote, update.Commit)
		}
	})
	h.Sync()
	if !update.FastApply {
		n.apply(update)
	}
	kit.Check(n.log.Append(update.EntriesToSave))
	h.Send(afterSave...)
	n.peer.Commit(update)
	return true
}

func (n *node) apply(update pb.Update) {
	if !pb.IsEmptySnapshot(update.Snapshot) {
		checkUnlessStale(n.log.ApplySnapshot(update.Snapshot))
		n.host.Restore(describeSnapshot(update.Snapshot))
		n.pushed = update.Snapshot.Index
	}
	if entries := update.CommittedEntries; len(entries) > 0 {
		// Like node.go, skip an overlap, and panic at a gap.
		n.host.Apply(entries[n.pushed+1-entries[0].Index:]...)
		n.pushed = entries[len(entries)-1].Index
	}
}

// Unflushed can use GetUpdate, because only Commit consumes the work.
func (n *node) Unflushed() (*kit.Snapshot, []pb.Entry, []pb.Message) {
	update := n.peer.GetUpdate(false, n.confirmed)
	// Broadcasts iterate over maps. Sort the queue in place, so that equal states look equal.
	slices.SortStableFunc(update.Messages, func(a, b pb.Message) int { return cmp.Compare(a.To, b.To) })
	if pb.IsEmptySnapshot(update.Snapshot) {
		return nil, update.EntriesToSave, update.Messages
	}
	snapshot := describeSnapshot(update.Snapshot)
	return &snapshot, update.EntriesToSave, update.Messages
}

func (n *node) Step(_ uint64, sent pb.Message) {
	var received pb.Message // the codec is tuned by hand, so check it too
	kit.Check(received.Unmarshal(kit.Must(sent.Marshal())))
	n.peer.Handle(received)
	// TimeoutNow can leave the random timeout in this counter.
	*electionTick(n.peer) = min(*electionTick(n.peer), electionTicks)
}

func (n *node) Timeout(timer kit.Timer) {
	kit.Tick(timer, electionTick(n.peer), heartbeatTick(n.peer), electionTicks, n.peer.Tick)
}

func (n *node) Propose(command []byte) bool {
	before := len(*dropped(n.peer))
	n.peer.ProposeEntries([]pb.Entry{{Cmd: command}})
	return len(*dropped(n.peer)) == before
}

func (n *node) ProposeBatch(batch []kit.Proposal) {
	entries := make([]pb.Entry, len(batch))
	for i, proposal := range batch {
		entries[i].Cmd = proposal.Command
		if proposal.Change != nil {
			change := makeChange(*proposal.Change)
			entries[i] = pb.Entry{Type: pb.ConfigChangeEntry, Cmd: kit.Must(change.Marshal())}
		}
	}
	n.peer.ProposeEntries(entries)
}

func (n *node) Change(change kit.Change)          { n.peer.ProposeConfigChange(makeChange(change), 1) }
func (n *node) Read(id uint64)                    { n.peer.ReadIndex(readContext(id)) }
func (n *node) Transfer(target uint64)            { n.peer.RequestLeaderTransfer(target) }
func (n *node) Transferee() uint64                { return *transferee(n.peer) }
func (n *node) Unreachable(peer uint64)           { n.peer.ReportUnreachableNode(peer) }
func (n *node) SnapshotSent(peer uint64, ok bool) { n.peer.ReportSnapshotStatus(peer, !ok) }

// readContext gives all reads the same High, since that half is only a deadline.
func readContext(id uint64) pb.SystemCtx { return pb.SystemCtx{Low: id, High: 30} }

func (n *node) Applied(entry pb.Entry) {
	if entry.IsConfigChange() {
		*smIndex(n.sm), *smApplied(n.sm) = entry.Index-1, entry.Index-1 // skip the commands
		n.sm.TaskQ().Add(rsm.Task{Entries: []pb.Entry{entry}})
		kit.Must(n.sm.Handle(nil, nil))
	}
}

func (n *node) Restored(s kit.Snapshot) {
	snapshot := makeSnapshot(s)
	*smMembers(n.sm) = &snapshot.Membership
	n.peer.RestoreRemotes(snapshot)
}

func (n *node) Compact(s kit.Snapshot, index uint64) {
	snapshot := pb.Snapshot{Index: s.Index, Term: s.Term, Membership: n.sm.GetMembership()}
	checkUnlessStale(n.log.CreateSnapshot(snapshot))
	checkUnlessStale(n.log.Compact(index))
	n.host.SaveCompaction(describeSnapshot(snapshot), index)
}

// checkUnlessStale tolerates the errors that node.go tolerates.
func checkUnlessStale(err error) {
	if err != raft.ErrCompacted && err != raft.ErrSnapshotOutOfDate {
		kit.Check(err)
	}
}

var roles = map[string]kit.Role{"Candidate": kit.Candidate, "Leader": kit.Leader} // others follow

func (n *node) Status() kit.Status {
	p := n.peer
	return kit.Status{Role: roles[role(p).String()], Term: *term(p), Vote: *vote(p),
		Commit: *commit(p), Leader: *leader(p)}
}

func (n *node) Members() kit.Members {
	keys := func(remotes *reflect.Value) (ids []uint64) {
		for _, key := range remotes.MapKeys() {
			ids = append(ids, key.Uint())
		}
		return ids
	}
	return kit.Members{Voters: keys(voters(n.peer)), Learners: keys(observers(n.peer))}
}

var kinds = map[pb.MessageType]kit.Kind{
	pb.RequestVote: kit.RequestVote, pb.RequestVoteResp: kit.RequestVoteReply,
	pb.Replicate: kit.AppendEntries, pb.ReplicateResp: kit.AppendEntriesReply,
	pb.Heartbeat: kit.Heartbeat, pb.HeartbeatResp: kit.HeartbeatReply,
	pb.ReadIndex: kit.ReadIndex, pb.ReadIndexResp: kit.ReadIndexReply,
	pb.InstallSnapshot: kit.InstallSnapshot, pb.TimeoutNow: kit.TimeoutNow,
	pb.Propose: kit.Forwarded, pb.LeaderTransfer: kit.Forwarded,
	pb.NoOP: kit.HeartbeatReply, // tells an old leader the new term
}

func describeMessage(m pb.Message) kit.Message[pb.Entry] {
	described := kit.Message[pb.Entry]{Kind: kinds[m.Type], Name: m.Type.String(), To: m.To,
		Term: m.Term, Index: m.LogIndex, LogTerm: m.LogTerm, Commit: m.Commit, Entries: m.Entries,
		Rejected: m.Reject, ByTransfer: m.Hint == m.From, Read: m.Hint}
	if m.Type == pb.InstallSnapshot {
		s := describeSnapshot(m.Snapshot)
		described.Index, described.LogTerm, described.Members = s.Index, s.Term, s.Members
	}
	return described
}

func describeEntry(e pb.Entry, members kit.Members) kit.Entry {
	if !e.IsConfigChange() {
		return kit.Entry{Index: e.Index, Term: e.Term, Command: e.Cmd}
	}
	var change pb.ConfigChange
	kit.Check(change.Unmarshal(e.Cmd))
	// A demotion and the removal of the last voter are committed, but must have no effect.
	switch id := change.NodeID; {
	case change.Type == pb.AddNode:
		members = members.With(id, kit.Voter)
	case change.Type == pb.AddObserver && !members.Has(id):
		members = members.With(id, kit.Learner)
	case change.Type == pb.RemoveNode && !members.IsSoleVoter(id):
		members = members.With(id, kit.NonMember)
	}
	return kit.Entry{Index: e.Index, Term: e.Term, Members: members}
}

func makeChange(change kit.Change) pb.ConfigChange {
	types := []pb.ConfigChangeType{kit.Voter: pb.AddNode, kit.Learner: pb.AddObserver, kit.NonMember: pb.RemoveNode}
	return pb.ConfigChange{Type: types[change.To], NodeID: change.ID, Address: fmt.Sprint(change.ID)}
}

func describeSnapshot(s pb.Snapshot) kit.Snapshot {
	members := kit.Members{Voters: kit.IDs(s.Membership.Addresses), Learners: kit.IDs(s.Membership.Observers)}
	return kit.Snapshot{Index: s.Index, Term: s.Term, Members: members}
}

// makeSnapshot can forget the removed servers, because the kit never adds them again.
func makeSnapshot(s kit.Snapshot) pb.Snapshot {
	addresses := func(ids []uint64) map[uint64]string {
		byID := map[uint64]string{}
		for _, id := range ids {
			byID[id] = fmt.Sprint(id)
		}
		return byID
	}
	members := pb.Membership{ConfigChangeId: s.Index, Addresses: addresses(s.Members.Voters),
		Observers: addresses(s.Members.Learners), Removed: map[uint64]bool{}}
	return pb.Snapshot{Index: s.Index, Term: s.Term, Membership: members}
}

// storage is the part of a LogDB that the LogReader calls.
type storage struct {
	raftio.ILogDB
	host *kit.Host[pb.Message, pb.Entry]
}

// IterateEntries includes the entry that exceeds the limit, as the real LogDB does.
func (s storage) IterateEntries(entries []pb.Entry, size, _, _, low, high, limit uint64) ([]pb.Entry, uint64, error) {
	for _, entry := range s.host.Disk().Entries(low, high) {
		entries = append(entries, entry)
		if size += uint64(entry.SizeUpperLimit()); size > limit {
			break
		}
	}
	return entries, size, nil
}

// smOwner passes the state machine's verdict on a change to the Peer.
type smOwner struct {
	rsm.INode
	node *node
}

func (o smOwner) ClusterID() uint64 { return clusterID }
func (o smOwner) NodeID() uint64    { return o.node.host.ID }
func (o smOwner) StepReady()        {}

func (o smOwner) ApplyConfigChange(change pb.ConfigChange, _ uint64, rejected bool) {
	if rejected {
		o.node.peer.RejectConfigChange()
	} else {
		o.node.peer.ApplyConfigChange(change)
	}
}

// noApplication stands for the user's state machine, whose work the kit does.
type noApplication struct{ rsm.IManagedStateMachine }

func (noApplication) OnDisk() bool     { return false }
func (noApplication) Concurrent() bool { return false }

// quietLogger keeps only the library's assertions.
type quietLogger struct{}

func (quietLogger) SetLevel(logger.LogLevel)          {}
func (quietLogger) Debugf(string, ...any)             {}
func (quietLogger) Infof(string, ...any)              {}
func (quietLogger) Warningf(string, ...any)           {}
func (quietLogger) Errorf(string, ...any)             {}
func (quietLogger) Panicf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }
