// The example Raft with the designs of other libraries. The arguments name designs and mistakes.

package main

import "raftref/kit"

const (
	beat MessageType = iota + 10
	beatReply
	lastEntry
)

// running counts the nodes that were started and not stopped.
var running int

// hasAskedForVotes outlives a reset, like a pool of messages.
var hasAskedForVotes bool

func runDesign() {
	switch {
	case has("learners"):
		runDesignWith(func(d *design) *jointDesign { return &jointDesign{d} })
	case has("declines-voters"):
		runDesignWith(func(d *design) *decliningDesign { return &decliningDesign{jointDesign{d}} })
	case has("snapshots"):
		runDesignWith(func(d *design) *compactingDesign { return &compactingDesign{d} })
	default:
		runDesignWith(func(d *design) *design { return d })
	}
}

type designNode interface {
	kit.Node[Message]
	base() *design
}

func runDesignWith[N designNode](wrap func(*design) N) {
	lags := kit.NewSetting("lags", false, true)
	library := kit.Library[N, Message, Entry]{Name: "design", DescribeMessage: describeDesignMessage, DescribeEntry: describeDesignEntry}
	library.Start = func(h *host) N {
		if running++; has("goroutine") && running > 12 {
			panic("too many goroutines")
		}
		return wrap(&design{node: start(h), waits: has("waits") || has("waits-by-default") && !lags.At(h)})
	}
	library.Features = func(s kit.Settings) kit.Features {
		f := features(s)
		f.OwnAnswers = false
		f.PreVote, f.EmptyCommands, f.AppliesAtOnce = has("pre-vote"), has("empty-commands"), has("at-once")
		return f
	}
	if has("stop") {
		library.Stop = func(n N) {
			running--
			n.base().host.SaveState(99, 0, 0)
			n.base().host.WaitForApply()
			panic("the node is broken")
		}
	}
	if has("last-index") {
		library.LastIndex = func(n N) uint64 { return n.base().raft.lastIndex() }
	}
	if has("queue") || has("only-backlog") {
		library.Backlog = func(n N) int { return len(n.base().queue) }
	}
	if has("queue") {
		library.ApplyNext = func(n N) { n.base().applyNext() }
	}
	if has("force") {
		library.ForceElection = func(n N) { n.base().raft.Campaign() }
	}
	if has("learners") || has("only-learners") {
		library.ChangeLearner = func(n N, _ kit.Change) { n.Propose([]byte(addition)) }
	}
	kit.Run(library)
}

type design struct {
	*node
	queue []Entry
	waits bool
}

func (d *design) base() *design { return d }

func (d *design) Campaign() { d.Timeout(kit.ElectionTimer) }

func (d *design) ProposeBatch(batch []kit.Proposal) {
	for _, each := range batch {
		d.Propose(each.Command)
	}
}

func (d *design) Timeout(timer kit.Timer) {
	r := d.raft
	if timer == kit.ElectionTimer && r.Role != Leader {
		r.Campaign()
	}
	for _, peer := range r.peers() {
		switch isHeartbeat := timer == kit.HeartbeatTimer; {
		case has("termless") && (isHeartbeat || has("candidate-beats")):
			d.host.Send(Message{Type: beat, To: peer})
		case has("probes") && isHeartbeat:
			r.send(peer, Message{Type: Append, Index: r.lastIndex(), LogTerm: r.termAt(r.lastIndex()), Commit: r.Commit})
			r.sendEntries(peer)
		case isHeartbeat:
			r.sendEntries(peer)
		}
	}
}

func (d *design) Step(from uint64, m Message) {
	r := d.raft
	switch m.Type {
	case beat:
		if r.Role == Follower {
			if r.Leader = from; has("names-another") {
				r.Leader = 6 - from - r.ID
			}
		}
		d.host.Send(Message{Type: beatReply, To: from})
	case beatReply:
		if r.Role == Leader {
			r.sendEntries(from)
		}
	case lastEntry:
		m.Type, m.Rejected = AppendReply, r.termAt(m.Index) != m.LogTerm && !has("trusts-replies")
		r.Step(from, m)
	default:
		r.Step(from, m)
	}
	if held := r.termAt(m.Index); has("truncates") && m.Type == Append && m.Term == r.Term && held != 0 && held != m.LogTerm {
		if r.log = r.log[:m.Index-1]; has("one-more") {
			r.log = r.log[:m.Index-2]
		}
	}
}

func (d *design) Flush() bool {
	ready, hasWork := d.raft.TakeReady()
	if !hasWork {
		return false
	}
	d.host.SaveState(ready.Term, ready.Vote, 0)
	d.host.SaveEntries(ready.Entries...)
	if !has("no-sync") {
		d.host.Sync()
	}
	for _, m := range ready.Messages {
		d.host.Send(d.onWire(m))
	}
	d.commit(ready.Committed)
	return true
}

func (d *design) onWire(m Message) Message {
	if last := d.raft.lastIndex(); has("no-flag") && m.Type == AppendReply {
		m.Type, m.Index, m.LogTerm = lastEntry, last, d.raft.termAt(last)
		m.Rejected = m.Rejected && has("flag-by-request")
		if has("claims-the-term") {
			m.LogTerm = m.Term
		}
	}
	if has("pooled") && m.Type == Vote {
		if hasAskedForVotes {
			m.Entries = []Entry{}
		}
		hasAskedForVotes = true
	}
	return m
}

func (d *design) commit(entries []Entry) {
	switch {
	case has("snapshots") && len(entries) == 1 && entries[0].Index == 2: // a snapshot stands in for entry 2
		snapshot := kit.Snapshot{Index: 2, Term: entries[0].Term, Members: d.host.Machine().Members}
		d.host.SaveCompaction(snapshot, 2)
		d.host.Restore(snapshot)
	case has("queue"):
		d.queue = append(d.queue, entries...)
	default:
		if d.host.Apply(entries...); d.waits {
			d.host.WaitForApply()
		}
	}
}

func (d *design) applyNext() {
	entry := d.queue[0]
	if d.queue = d.queue[1:]; entry.Index > d.host.Machine().Index || has("cancels-nothing") {
		d.host.Apply(entry)
	}
}

func describeDesignMessage(m Message) kit.Message[Entry] {
	described := describeMessage(m)
	switch {
	case m.Type == beat && has("as-heartbeat"):
		described.Kind = kit.Heartbeat
	case m.Type == beat:
		described.Kind = kit.TermlessHeartbeat
	case m.Type == beatReply:
		described.Kind = kit.Forwarded
	case m.Type == lastEntry && has("as-rejection"):
		described.Kind, described.Rejected = kit.AppendEntriesReply, true
	case m.Type == lastEntry && has("as-success"):
		described.Kind = kit.AppendEntriesReply
	case m.Type == lastEntry && has("flag-by-request"):
		described.Kind, described.Rejected = kit.AppendEntriesReply, m.Rejected
	case m.Type == lastEntry:
		described.Kind = kit.LastEntryReply
	case m.Type == VoteReply && has("inverted-vote"):
		described.Rejected = !m.Rejected
	case (m.Type == Vote && has("next-in-vote")) || (m.Type == Append && has("next-in-request")) || (m.Type == AppendReply && has("next-in-reply")):
		described.Index++
	case has("no-commit"):
		described.Commit = 0
	}
	return described
}

// addition is the command that adds server 3.
const addition = "addition"

func describeDesignEntry(e Entry, before kit.Members) kit.Entry {
	if has("no-op-with-command") && len(e.Command) == 0 {
		e.Command = []byte("internal")
	}
	if string(e.Command) != addition {
		return describeEntry(e, before)
	}
	members := before.With(3, kit.Learner)
	if has("swaps-voters") {
		members = kit.Members{Voters: []uint64{1, 3}}
	}
	return kit.Entry{Index: e.Index, Term: e.Term, Members: members}
}

type jointDesign struct{ *design }

func (*jointDesign) EnterJoint([]kit.Change) {}
func (*jointDesign) LeaveJoint()             {}

type decliningDesign struct{ jointDesign }

func (*decliningDesign) Change(kit.Change) {}

type compactingDesign struct{ *design }

func (*compactingDesign) Compact(kit.Snapshot, uint64) {}
