// A disk that lags: a Ready is written only on the event "persist", and the node goes on meanwhile.
//
// The library hands out one Ready at a time. That is the oldest outstanding write. Whatever the node
// does until Advance goes into the next Ready, which is reported as a second write.
package main

import (
	"reflect"
	"sort"
	"unsafe"

	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

// outputs is what leaves a server in one event.
type outputs struct {
	sent     []raftpb.Message
	applied  []raftpb.Entry
	answered []answeredRead
}

// complete does what users of the library must do with a Ready: write, then send and apply.
func (s *server) complete(out *outputs) error {
	ready := *s.writing
	if !raft.IsEmptySnap(ready.Snapshot) {
		if err := s.disk.ApplySnapshot(ready.Snapshot); err != nil {
			return err
		}
		s.disk.base = membersOf(ready.Snapshot.Metadata.ConfState)
	}
	if err := s.disk.Append(ready.Entries); err != nil {
		return err
	}
	if !raft.IsEmptyHardState(ready.HardState) {
		if err := s.disk.SetHardState(ready.HardState); err != nil {
			return err
		}
	}
	out.sent = append(out.sent, ready.Messages...)
	out.applied = append(out.applied, ready.CommittedEntries...)
	s.applyChanges(ready.CommittedEntries)
	s.node.Advance(ready)
	s.stampAutoLeave()
	s.answerReads(ready.ReadStates, out)
	s.writing = nil
	return nil
}

// settle handles one Ready after the other, until one must wait for the disk.
func (c *cluster) settle(s *server, out *outputs) error {
	for s.writing == nil && s.node.HasReady() {
		ready := s.node.Ready()
		s.writing = &ready
		if c.lags {
			ready.Messages = c.holdBack(distinct(ready.Messages), out)
			if ready.MustSync || !raft.IsEmptySnap(ready.Snapshot) {
				return nil
			}
		}
		if err := s.complete(out); err != nil {
			return err
		}
	}
	return nil
}

// holdBack returns the messages that wait for the disk. The option "early" lets others leave.
func (c *cluster) holdBack(messages []raftpb.Message, out *outputs) (waiting []raftpb.Message) {
	for _, m := range messages {
		if m.Type.String() == c.early {
			out.sent = append(out.sent, m)
		} else {
			waiting = append(waiting, m)
		}
	}
	return waiting
}

// distinct returns each message once, in a fixed order. Otherwise every repeated request would
// lead to a new state while the disk is busy.
func distinct(messages []raftpb.Message) (found []raftpb.Message) {
	byText, texts := map[string]raftpb.Message{}, []string{}
	for _, m := range messages {
		text := encodeMessage(m).Payload
		if _, known := byText[text]; !known {
			byText[text], texts = m, append(texts, text)
		}
	}
	sort.Strings(texts)
	for _, text := range texts {
		found = append(found, byText[text])
	}
	return found
}

// observeDisk describes the disk of a server whose persistent state in memory is given.
func (c *cluster) observeDisk(s *server, inMemory stored) *diskState {
	hard, _, _ := s.disk.InitialState()
	observed := &diskState{c.encodeStored(hard, s.logWith(raftpb.Snapshot{}, nil)), []outstanding{}}
	if s.writing == nil {
		return observed
	}
	if !raft.IsEmptyHardState(s.writing.HardState) {
		hard = s.writing.HardState
	}
	oldest := c.encodeStored(hard, s.logWith(s.writing.Snapshot, s.writing.Entries))
	observed.Writes = append(observed.Writes, outstanding{oldest, s.encodeMessages(s.writing.Messages)})
	later := distinct(s.unsent())
	if len(later) > 0 || !reflect.DeepEqual(oldest, inMemory) {
		observed.Writes = append(observed.Writes, outstanding{inMemory, s.encodeMessages(later)})
	}
	return observed
}

// logWith returns the log on the disk, as it would be with this snapshot and these entries written.
// Its first element is the base: the index, term and members as of the last discarded entry.
func (s *server) logWith(snapshot raftpb.Snapshot, entries []raftpb.Entry) []raftpb.Entry {
	if !raft.IsEmptySnap(snapshot) {
		base := raftpb.Entry{Index: snapshot.Metadata.Index, Term: snapshot.Metadata.Term}
		return append([]raftpb.Entry{membersOf(snapshot.Metadata.ConfState).stamped(base)}, entries...)
	}
	first, _ := s.disk.FirstIndex()
	last, _ := s.disk.LastIndex()
	if len(entries) > 0 {
		last = entries[0].Index - 1
	}
	term, _ := s.disk.Term(first - 1)
	kept, _ := s.disk.Entries(first, last+1, 1<<62) // the only error is that there are none
	base := s.disk.base.stamped(raftpb.Entry{Index: first - 1, Term: term})
	return append(append([]raftpb.Entry{base}, kept...), entries...)
}

// log returns the log in memory, in the same form.
func (s *server) log() []raftpb.Entry {
	return s.logWith(s.unwrittenSnapshot(), s.unstable())
}

// unstable returns the entries that are not written yet.
func (s *server) unstable() []raftpb.Entry {
	return s.private("raftLog", "unstable", "entries").([]raftpb.Entry)
}

// unsent returns the messages for the next Ready.
func (s *server) unsent() []raftpb.Message {
	return s.private("msgs").([]raftpb.Message)
}

// private reads a field of etcd's raft struct that the library does not export.
func (s *server) private(path ...string) interface{} {
	return s.field(path...).Interface()
}

// field returns such a field, so that it can also be set.
func (s *server) field(path ...string) reflect.Value {
	value := reflect.ValueOf(s.node).Elem().FieldByName("raft")
	for _, name := range path {
		value = reflect.Indirect(value).FieldByName(name)
	}
	return reflect.NewAt(value.Type(), unsafe.Pointer(value.UnsafeAddr())).Elem()
}
