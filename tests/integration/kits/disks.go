// The example Raft on a disk that fails. The arguments name the faults, and how the server reacts.

package main

import (
	"slices"

	"raftref/kit"
)

func runOnDisk() {
	if has("snapshots") {
		runStoring(func(h *host) *snapshotting { return &snapshotting{startStoring(h)} })
	} else {
		runStoring(startStoring)
	}
}

type storingNode interface {
	kit.Node[Message]
	self() *storing
}

func (s *storing) self() *storing { return s }

func runStoring[N storingNode](start func(*host) N) {
	library := kit.Library[N, Message, Entry]{Name: "disks", Start: start,
		DescribeMessage: describeMessage, DescribeEntry: describeEntry}
	library.Features = func(s kit.Settings) kit.Features {
		f := features(s)
		f.OwnAnswers = false
		f.DurableMachine = has("durable-machine")
		f.RecoversFromErrors, f.RepairsDamage = has("recovers"), has("repairs")
		return f
	}
	for word, fault := range map[string]kit.DiskFaults{
		"write-errors": kit.WriteErrors, "sync-errors": kit.SyncErrors, "read-errors": kit.ReadErrors,
		"reordered-writes": kit.ReorderedWrites, "reordered-completions": kit.ReorderedCompletions,
		"torn-records": kit.TornRecords, "bad-records": kit.BadRecords,
	} {
		if has(word) {
			library.DiskFaults |= fault
		}
	}
	if !has("no-log") {
		library.Log = func(n N) (kit.Position, []Entry) { return n.self().base, n.self().raft.log[n.self().base.Index:] }
	}
	if has("by-hand") {
		library.Calls = []kit.Call[N]{
			{Name: "fail_write", Description: "the next write of a vote fails", Arms: true,
				Run: func(n N, _ uint64) { n.self().fails = true }},
			{Name: "flip_bit", Description: "the last record of S1 goes bad", Run: func(n N, _ uint64) { n.self().flipBit() }},
		}
	}
	kit.Run(library)
}

// notes is the adapter's own store.
type notes struct{ applied, bad, damagedInTerm uint64 }

func notesOf(h *host) notes {
	stored, _ := h.Disk().Data.(notes)
	return stored
}

func note(h *host, change func(*notes)) {
	stored := notesOf(h)
	change(&stored)
	h.SaveData(stored)
}

type storing struct {
	*node
	base            kit.Position
	fails, isSilent bool
	// waits is whether the retry of a failed write waits for the next message or timer.
	waits bool
	// damagedInTerm is for a server that does not store it.
	damagedInTerm uint64
	applied       uint64
	unsaved       []Ready
	// begun and flushed are the numbers of the last write, and of the last that was reported.
	begun, flushed int
}

func startStoring(h *host) *storing {
	disk, err := h.TryRead()
	if err != nil && !has("takes-for-empty") {
		panic(err)
	}
	if has("never-restarts") && disk.Term > 0 {
		h.Stop("no reason")
	}
	wasDamaged := repair(h)
	if has("snapshots") {
		recoverSnapshot(h)
	}
	config := Config{ID: h.ID, Voters: disk.Snapshot.Members.Voters, MaxEntries: maxEntries.At(h)}
	log := append(placeholders(disk.Base()), disk.Log()...)
	s := &storing{node: &node{host: h, raft: NewRaft(config, disk.Term, disk.Vote, log)}, base: disk.Base()}
	s.raft.Commit = max(disk.Base().Index, disk.Snapshot.Index)
	if wasDamaged && has("abstains-until-restart") {
		s.damagedInTerm = disk.Term
	}
	if has("stores-commit") {
		s.raft.commitTo(disk.Commit)
	}
	switch s.applied = disk.Applied(); {
	case has("index-apart") || has("index-with-machine"):
		s.applied = notesOf(h).applied
	case has("reapplies-last") && s.applied > 0:
		s.applied--
	case has("skips-one") && s.applied > 0:
		s.applied++
	}
	return s
}

// repair handles a record that cannot be read, and returns whether there was one.
func repair(h *host) bool {
	bad := notesOf(h).bad
	if damage := h.Disk().Damage; damage != nil {
		bad = damage.Index
	}
	switch {
	case bad == 0 || has("keeps-damage"):
		return false
	case has("refuses-damage"):
		h.Stop("a record is bad")
	}
	note(h, func(n *notes) {
		if n.bad = 0; has("abstains") {
			n.damagedInTerm = h.Disk().Term
		}
	})
	h.Sync()
	h.Truncate(bad - 1)
	h.Sync()
	return true
}

func (s *storing) flipBit() {
	if last := s.host.Disk().LastIndex(); s.host.ID == 1 && last > 0 && notesOf(s.host) == (notes{}) {
		s.host.MarkDamaged(last)
		note(s.host, func(n *notes) { n.bad = last })
		s.host.Sync()
	}
}

// abstains reports whether the log may lack what the server has acknowledged. That ends with an
// entry of a later term, whose leader was elected without this server.
func (s *storing) abstains() bool {
	term := max(notesOf(s.host).damagedInTerm, s.damagedInTerm)
	return term > 0 && s.raft.termAt(s.raft.lastIndex()) <= term
}

// lookUp reads the log to compare it with a request, as a server without a copy in memory does.
func (s *storing) lookUp(m *Message) {
	_, err := s.host.TryRead()
	switch r := s.raft; {
	case err == nil:
	case has("votes-as-if-empty") && m.Type == Vote:
		m.LogTerm = m.Term
	case has("takes-for-conflict") && m.Term == r.Term && len(m.Entries) > 0 && m.Index < r.lastIndex():
		r.log = r.log[:m.Index]
	default:
		panic(err)
	}
}

func (s *storing) Step(from uint64, m Message) {
	if has("looks-up") && (m.Type == Vote || m.Type == Append) {
		s.lookUp(&m)
	}
	if r := s.raft; m.Type == AppendReply && m.Rejected && m.Term == r.Term && r.Role == Leader && has("abstains") && !has("keeps-match") {
		r.match[from] = 0
	}
	if m.Type == Append && len(m.Entries) > 0 && s.raft.termAt(m.Index) == m.LogTerm && s.abstains() && has("until-first-append") {
		note(s.host, func(n *notes) { n.damagedInTerm = 0 })
	}
	if s.waits = false; m.Type != Vote || !s.abstains() || has("still-votes") {
		s.node.Step(from, m)
	}
}

func (s *storing) Timeout(timer kit.Timer) {
	if s.waits = false; !s.abstains() || has("still-stands") {
		s.node.Timeout(timer)
	}
}

func (s *storing) Flush() bool {
	if ready, hasWork := s.raft.TakeReady(); hasWork && !s.isSilent {
		s.unsaved = append(s.unsaved, ready)
	}
	if len(s.unsaved) == 0 || s.waits {
		return false
	}
	ready := s.unsaved[0]
	switch err := s.persist(ready); {
	case err == nil || has("ignores"):
	case has("retries"):
		return true
	case has("retries-later"):
		return false
	case has("retries-at-timer"):
		s.waits = true
		return false
	case has("falls-silent"):
		s.isSilent, s.unsaved = true, nil
		return false
	case has("panics"):
		panic(err)
	default:
		s.host.Stop(err)
	}
	if s.unsaved = s.unsaved[1:]; has("reordered-completions") {
		s.begun++
		s.host.SendAfterSave(ready.Messages...)
		s.host.AfterSave(completion{s.begun, ready.Committed})
	} else {
		s.host.Send(ready.Messages...)
		s.apply(ready.Committed)
	}
	return true
}

func (s *storing) persist(ready Ready) error {
	h := s.host
	if disk := h.Disk(); s.fails && (disk.Term != ready.Term || disk.Vote != ready.Vote) {
		s.fails = false
		return h.DiskError()
	}
	if has("ignores-truncation") && len(ready.Entries) > 0 {
		_ = h.TryWrite(func() { h.Truncate(ready.Entries[0].Index - 1) })
	}
	if err := h.TryWrite(func() { s.write(ready) }); err != nil || has("reordered-completions") {
		return err
	}
	var stores []kit.Store
	if has("syncs-only-log") {
		stores = []kit.Store{kit.LogStore}
	}
	err := h.TrySync(stores...)
	if err != nil && has("syncs-again") {
		return h.TrySync()
	}
	return err
}

func (s *storing) write(ready Ready) {
	h := s.host
	commit := h.Disk().Commit
	if len(ready.Entries) > 0 { // a failed attempt may have stored it for entries that this one deletes
		commit = min(commit, ready.Entries[0].Index-1)
	}
	h.SaveState(ready.Term, ready.Vote, commit)
	if !has("unordered-term") {
		h.Barrier()
	}
	if count := len(ready.Entries); has("keys") && count > 0 {
		if has("truncates-first") {
			h.Truncate(ready.Entries[0].Index - 1)
		}
		for i := range ready.Entries {
			h.PutEntries(ready.Entries[i])
			h.Sync()
		}
		h.Truncate(ready.Entries[count-1].Index)
	} else if has("ignores-truncation") {
		h.PutEntries(ready.Entries...)
	} else {
		h.SaveEntries(ready.Entries...)
	}
	if count := len(ready.Committed); has("stores-commit") && count > 0 {
		if !has("unordered-commit") {
			h.Barrier()
		}
		h.SaveState(ready.Term, ready.Vote, ready.Committed[count-1].Index)
	}
}

// completion reports the write with this number.
type completion struct {
	number    int
	committed []Entry
}

// Done applies all that was committed up to the reported write.
func (s *storing) Done(token any) {
	done := token.(completion)
	if done.number <= s.flushed && has("expects-order") {
		panic("the flushed position goes back")
	}
	s.flushed = max(s.flushed, done.number)
	if count := len(done.committed); count > 0 {
		s.apply(slices.Clone(s.raft.log[:done.committed[count-1].Index]))
	}
}

func (s *storing) apply(entries []Entry) {
	for _, entry := range entries {
		if entry.Index > s.applied {
			s.applied = entry.Index
			s.host.Apply(entry)
			if has("index-apart") {
				s.host.WaitForApply()
				note(s.host, func(n *notes) { n.applied = entry.Index })
			}
		}
	}
}

func (s *storing) Applied(entry Entry) {
	if has("index-with-machine") {
		note(s.host, func(n *notes) { n.applied = entry.Index })
	}
}
