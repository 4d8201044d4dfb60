// This file observes each call of etcd's Raft library, so that the files check_*.go can compare it
// with the promises of the library's documentation. It is part of the adapter, the program through
// which the checker raft-ref drives that library one event at a time.
//
// A promise leaves the library every choice that its documentation leaves, such as how to batch.

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"raftref/kit"
)

var promises []Promise

// declare adds a promise to those of the adapter, and returns its name.
func declare(p Promise) string {
	promises = append(promises, p)
	return p.Name
}

// promise declares a promise whose breach does no harm by itself.
func promise(name, source, text string) string {
	return declare(Promise{Name: name, Source: source, Text: text, Harm: "minor"})
}

// require reports a promise as broken unless it holds, at most once in an event.
func (s *server) require(name string, holds bool, details string, arguments ...any) {
	if !holds && !slices.ContainsFunc(s.out.Broken, func(b BrokenPromise) bool { return b.Promise == name }) {
		s.out.Broken = append(s.out.Broken, BrokenPromise{Promise: name, Details: fmt.Sprintf(details, arguments...)})
	}
}

// A monitor is what the application can know from its own calls and their results.
type monitor struct {
	// soft and hard are the states as of the last Ready.
	soft raft.SoftState
	hard hardState
	// applied is the last index that the node was told to be applied.
	applied uint64
	// applying is the size of the entries that wait for the apply thread.
	applying uint64
	// flows has a leader's unanswered appends, by follower.
	flows map[uint64]flow
	// proposed is the size of the data that a leader has appended, less that of the entries that
	// it has applied since.
	proposed uint64
	// dropped is the index that a leader's dropped changes would have reached. Until it is applied,
	// the library may take one of them for a pending change.
	dropped uint64
	// handedOut is the last entry that a Ready had for writing, since the Ready that began the term.
	handedOut Position
	// lastSent has the last entry of the latest append, in the library's memory, and lastSentSum its checksum.
	lastSent    []pbEntry
	lastSentSum uint64
}

type hardState struct{ term, vote, commit uint64 }

func hardStateOf(hard pbHardState) hardState {
	return hardState{get(hard.Term), get(hard.Vote), get(hard.Commit)}
}

func newMonitor(disk diskImage) monitor {
	return monitor{hard: hardState{disk.Term, disk.Vote, disk.Commit}, applied: disk.snapshot.applied}
}

// These are the kinds of the calls that have no type of message in all versions.
const (
	callAcknowledge pb.MessageType = -1 - iota // Advance, or a response of a storage thread
	callApplyChange
	callForget
	callReady
)

// A call is the input of a call of the library, with the fields of the message that it stands for.
type call struct {
	kind                             pb.MessageType
	from, term, index, logTerm, hint uint64
	commit                           uint64
	isRejection                      bool
	snapshot                         pbSnapshot
	// isTransfer marks a request for votes that the leader has asked for.
	isTransfer bool
	// size and count describe the entries of a proposal.
	size, count uint64
	// hasChange is whether one of them is a change, and isValidChange whether it is due to be appended.
	hasChange, isValidChange bool
	// tellsDrops is whether the method can return ErrProposalDropped.
	tellsDrops bool
	isTick     bool
}

// A view is the state of a node before or after a call.
type view struct {
	hardState
	raft.SoftState
	applied, transferee uint64
	first, last         uint64
	// members has an element for each server, by its id.
	members []member
}

// A member is a server's Progress, if the node has one.
type member struct {
	tracker.Progress
	exists bool
}

func (v *view) leads() bool { return v.RaftState == raft.StateLeader }

func (v *view) member(id uint64) member {
	if id >= uint64(len(v.members)) {
		return member{}
	}
	return v.members[id]
}

func (v *view) isVoter(id uint64) bool { return v.member(id).exists && !v.member(id).IsLearner }

// An observation is a call with its effects.
type observation struct {
	call
	before, after view
	sent          []pbMessage
	err           error
	// votes is a copy of the replies that a candidate had before.
	votes map[uint64]bool
	// resetsTimer is whether a call other than Tick has reset the election timer.
	resetsTimer bool
}

func (o *observation) keepsLeading() bool {
	return o.before.leads() && o.after.leads() && o.before.term == o.after.term
}

// lastSent returns the last new message of a kind for a server, or nil.
func (o *observation) lastSent(kind pb.MessageType, to uint64) *pb.Message {
	return lastOf(o.sent, kind, to)
}

// pending is lastSent, or else such a message of this term that waits for a Ready and may stand for a new one.
func (s *server) pending(o *observation, kind pb.MessageType, to uint64) *pb.Message {
	for _, messages := range [][]pbMessage{o.sent, s.unsentResponses(), s.unsent()} {
		if m := lastOf(messages, kind, to); m != nil && get(m.Term) == o.after.term {
			return m
		}
	}
	return nil
}

func lastOf(messages []pbMessage, kind pb.MessageType, to uint64) *pb.Message {
	for _, m := range slices.Backward(messages) {
		if get(m.Type) == kind && get(m.To) == to {
			return pointer(m)
		}
	}
	return nil
}

// step passes a message to the node.
func (s *server) step(m pbMessage) error {
	return s.observe(call{kind: get(m.Type), from: get(m.From), term: get(m.Term), index: get(m.Index),
		logTerm: get(m.LogTerm), hint: get(m.RejectHint), commit: get(m.Commit), isRejection: get(m.Reject), snapshot: snapshotIn(m),
		size: dataSize(m.Entries), count: uint64(len(m.Entries)), tellsDrops: !s.usesNode, isTransfer: isByTransfer(m),
		hasChange: get(m.Type) == pb.MsgProp && slices.ContainsFunc(m.Entries, isChange),
	}, func() error { return s.node.Step(m) })
}

// do is observe for a method without an error.
func (s *server) do(c call, work func()) {
	s.observe(c, func() error { work(); return nil })
}

// observe makes a call, and checks it. It panics on an error, unless the library has merely declined
// a proposal or a message.
func (s *server) observe(c call, work func() error) error {
	o := &observation{call: c, before: s.current}
	o.before.first, o.before.last = s.logBounds() // the application may have changed the storage
	if c.kind == pb.MsgVoteResp || c.kind == pb.MsgPreVoteResp {
		o.votes = maps.Clone(s.tracker().Votes)
	}
	queued := len(s.unsent())
	responses := len(s.unsentResponses())
	elapsed := s.electionElapsed()
	isMarked := !c.isTick && *elapsed == 0
	if isMarked { // so that a reset shows
		*elapsed = 1
	}
	o.err = work()
	s.refreshView()
	o.resetsTimer = *elapsed == 0
	if isMarked {
		*elapsed = 0
	}
	// The call has blocked at a Node and was given up, so there is nothing to check.
	if errors.Is(o.err, context.Canceled) {
		return o.err
	} else if !errors.Is(o.err, raft.ErrProposalDropped) && !errors.Is(o.err, raft.ErrStepPeerNotFound) {
		kit.Check(o.err)
	}
	o.after = s.current
	o.sent = slices.Concat(from(s.unsent(), queued), from(s.unsentResponses(), responses))
	s.checkElections(o)
	s.checkRequests(o)
	s.checkReplication(o)
	return o.err
}

// from returns the items from an index on, if there are any.
func from[T any](items []T, index int) []T { return items[min(index, len(items)):] }

// refreshView reads the node's state into s.current.
func (s *server) refreshView() {
	status := s.raw.BasicStatus()
	tracked := s.tracker().Progress
	s.awaitsNewLeader = s.awaitsNewLeader && status.Lead == s.current.Lead
	s.current = view{hardState: hardStateOf(status.HardState), SoftState: status.SoftState, applied: status.Applied,
		transferee: status.LeadTransferee, members: make([]member, slices.Max(s.nodes)+1)}
	s.current.first, s.current.last = s.logBounds()
	for _, id := range s.nodes {
		if progress := tracked[id]; progress != nil {
			s.current.members[id] = member{*progress, true}
		}
	}
}

// logBounds returns the first and the last index of the node's log.
func (s *server) logBounds() (first, last uint64) {
	first, last = kit.Must(s.storage.FirstIndex()), kit.Must(s.storage.LastIndex())
	unstable := s.unstable()
	if !raft.IsEmptySnap(unstable.snapshot) {
		last = lastIncluded(unstable.snapshot).Index
		first = last + 1
	}
	if len(unstable.entries) > 0 {
		last = lastIndex(unstable.entries)
	}
	return first, last
}

// entriesIn returns the entries of the node's log after one index, up to another.
func (s *server) entriesIn(after, upTo uint64) []pbEntry {
	unstable := s.unstable()
	var stored []pbEntry
	if raft.IsEmptySnap(unstable.snapshot) {
		stored = s.written.Entries(after+1, min(upTo, unstable.lastKept(), s.written.LastIndex())+1)
	}
	recent, _ := split(unstable.entries, upTo)
	_, recent = split(recent, after)
	return slices.Concat(stored, recent)
}

func (s *server) entriesAfter(index uint64) []pbEntry { return s.entriesIn(index, math.MaxUint64) }

// termAt returns the term of an entry of the node's log, or 0 if there is none.
func (s *server) termAt(index uint64) uint64 {
	for _, entry := range s.entriesIn(index-1, index) {
		return get(entry.Term)
	}
	return 0
}

func lastIndex(entries []pbEntry) uint64 { return get(entries[len(entries)-1].Index) }

func dataSize(entries []pbEntry) (size uint64) {
	for _, entry := range entries {
		size += uint64(len(entry.Data))
	}
	return size
}

func encodedSize(entries []pbEntry) (size uint64) {
	for _, entry := range entries {
		size += uint64(entrySize(entry))
	}
	return size
}
