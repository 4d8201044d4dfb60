// Snapshots for the Raft of disks.go. The snapshot and the log are separate files.

package main

import (
	"slices"

	"raftref/kit"
)

// Install carries a snapshot, whose last entry has Index and LogTerm.
const Install MessageType = 100

// snapshotting keeps placeholders for the discarded entries, since the example's log begins at 1.
type snapshotting struct{ *storing }

func init() { kinds[Install] = kit.InstallSnapshot }

func placeholders(base kit.Position) []Entry {
	return slices.Repeat([]Entry{{Term: base.Term}}, int(base.Index))
}

func lastOf(snapshot kit.Snapshot) kit.Position {
	return kit.Position{Index: snapshot.Index, Term: snapshot.Term}
}

// recoverSnapshot finishes the work on a snapshot that a crash has interrupted.
func recoverSnapshot(h *host) {
	disk := h.Disk()
	switch snapshot := disk.Snapshot; {
	case !disk.Holds(lastOf(snapshot)) || snapshot.Index > disk.Base().Index && has("drops-tail"):
		h.SaveSnapshot(snapshot)
	case snapshot.Index > disk.Base().Index && has("cuts-at-start"):
		h.SaveCompaction(snapshot, snapshot.Index)
	}
	if h.Sync(); disk.Applied() < disk.Snapshot.Index && !has("keeps-machine") || has("restores-at-start") && disk.Snapshot.Index >= max(disk.Applied(), 1) {
		h.Restore(disk.Snapshot)
	}
}

// store writes and syncs.
func (s *snapshotting) store(saves func(), store kit.Store) error {
	if err := s.host.TryWrite(saves); err != nil || has("unsynced-snapshot") && store == kit.SnapshotStore {
		return err
	}
	return s.host.TrySync(store)
}

func (s *snapshotting) storeSnapshot(snapshot kit.Snapshot) error {
	h := s.host
	return s.store(func() { h.SaveCompaction(snapshot, h.Disk().Base().Index) }, kit.SnapshotStore)
}

func (s *snapshotting) Compact(snapshot kit.Snapshot, index uint64) {
	h := s.host
	if s.isSilent {
		return
	}
	if !has("cuts-first") {
		if err := s.storeSnapshot(snapshot); err != nil && !has("compacts-anyway") {
			return
		}
	}
	kit.Check(s.store(func() { h.SaveCompaction(h.Disk().Snapshot, index) }, kit.LogStore))
	if s.base = h.Disk().Base(); has("cuts-first") {
		kit.Check(s.storeSnapshot(snapshot))
	}
}

func (s *snapshotting) Step(from uint64, m Message) {
	r := s.raft
	if m.Type == Install {
		if m.Term >= r.Term && m.Index > r.Commit && r.termAt(m.Index) != m.LogTerm {
			s.install(m)
		}
		m.Type, m.Commit = Append, m.Index
	}
	if m.Type == Append && m.Index < s.base.Index { // committed entries match
		m.LogTerm, m.Entries = r.termAt(m.Index), slices.Clone(m.Entries)
		for i := range min(uint64(len(m.Entries)), s.base.Index-m.Index) {
			m.Entries[i].Term = r.termAt(m.Entries[i].Index)
		}
	}
	s.storing.Step(from, m)
}

func (s *snapshotting) install(m Message) {
	h, r := s.host, s.raft
	if m.Term > r.Term {
		r.enterTerm(m.Term)
	}
	snapshot := kit.Snapshot{Index: m.Index, Term: m.LogTerm, Members: h.Machine().Members}
	kit.Check(s.store(func() { h.SaveState(r.Term, r.Vote, h.Disk().Commit) }, kit.StateStore))
	if err := s.storeSnapshot(snapshot); err != nil && !has("installs-anyway") {
		panic(err)
	} else if err == nil {
		kit.Check(s.store(func() { h.SaveSnapshot(snapshot) }, kit.LogStore))
	}
	s.base, s.applied = lastOf(snapshot), m.Index
	r.log, r.Commit = placeholders(s.base), m.Index
	if _, err := h.TryRead(); err == nil {
		h.Restore(snapshot)
	} else if !has("ignores-failed-restore") {
		panic(err)
	}
}

func (s *snapshotting) Flush() bool {
	for i, m := range s.raft.ready.Messages {
		if m.Type == Append && m.Index < s.base.Index {
			s.raft.ready.Messages[i] = Message{Type: Install, To: m.To, Term: m.Term, Index: s.base.Index, LogTerm: s.base.Term}
		}
	}
	return s.storing.Flush()
}
