// Compact, immutable copies of the states and messages in a simulation.

package main

import (
	"math/bits"
	"reflect"
)

// simSet is a set of servers, with one bit for each.
type simSet uint64

func simSetOf(ids ...uint64) (set simSet) {
	for _, id := range ids {
		set |= 1 << id
	}
	return set
}

func (s simSet) has(id uint64) bool { return s>>id&1 == 1 }
func (s simSet) size() int          { return bits.OnesCount64(uint64(s)) }

func (s simSet) list() []uint64 {
	ids := make([]uint64, 0, 8)
	for ; s != 0; s &= s - 1 {
		ids = append(ids, uint64(bits.TrailingZeros64(uint64(s))))
	}
	return ids
}

// simMembers is a configuration.
type simMembers struct{ voters, outgoing, learners simSet }

func simMembersOf(m *Members) simMembers {
	return simMembers{simSetOf(m.Voters...), simSetOf(m.Outgoing...), simSetOf(m.Learners...)}
}

func (m simMembers) voting() simSet  { return m.voters | m.outgoing }
func (m simMembers) staying() simSet { return m.voters | m.learners }

func (m simMembers) isQuorum(set simSet) bool {
	isMajority := func(of simSet) bool { return of == 0 || 2*(of&set).size() > of.size() }
	return isMajority(m.voters) && isMajority(m.outgoing)
}

// simLog is a persistent state.
type simLog struct {
	term, vote     uint64
	snapshot, last Position
	runs           Log
	firstMembers   simMembers
}

func simLogOf(stored *Stored, everyone simSet) simLog {
	snapshot := Position{stored.SnapshotIndex, stored.SnapshotTerm}
	l := simLog{stored.CurrentTerm, uint64(stored.VotedFor), snapshot, snapshot, append(Log(nil), stored.Log...), simMembers{voters: everyone}}
	if stored.SnapshotMembers != nil {
		l.firstMembers = simMembersOf(stored.SnapshotMembers)
	}
	for i := range l.runs {
		l.last = Position{l.last.Index + l.runs[i].Count, l.runs[i].Term}
	}
	return l
}

// entryAt returns the term of an entry and the number in its command; zeros outside the log.
func (l *simLog) entryAt(index uint64) (term, number uint64) {
	if index == l.snapshot.Index {
		return l.snapshot.Term, 0
	}
	first := l.snapshot.Index + 1
	for i := 0; i < len(l.runs) && index >= first; i++ {
		if index < first+l.runs[i].Count {
			return l.runs[i].Term, l.runs[i].number + index - first
		}
		first += l.runs[i].Count
	}
	return 0, 0
}

func (l *simLog) positionAt(index uint64) Position {
	term, _ := l.entryAt(index)
	return Position{index, term}
}

// holds returns whether the log has an entry, or has compacted beyond it.
func (l *simLog) holds(entry Position) bool {
	return entry.Index < l.snapshot.Index || entry.Index <= l.last.Index && l.positionAt(entry.Index) == entry
}

// isAtLeast returns whether the log is as up-to-date as another (§5.4.1).
func (l *simLog) isAtLeast(other *simLog) bool {
	return l.last.Term > other.last.Term || l.last.Term == other.last.Term && l.last.Index >= other.last.Index
}

// membersAt returns the last configuration up to an index.
func (l *simLog) membersAt(index uint64) simMembers {
	members, end := l.firstMembers, l.snapshot.Index
	for i := range l.runs {
		if end += l.runs[i].Count; end <= index && l.runs[i].Members != nil {
			members = simMembersOf(l.runs[i].Members)
		}
	}
	return members
}

// simView is the state of a server.
type simView struct {
	simLog
	durable                            simLog
	role                               string
	commit, transferee, round, expired uint64
	writes, backlog, openCalls         int
	waiting                            []Message // for the last write
	reads                              Numbers
	latest, committed, inForce         simMembers
	due, offered                       []ListedEvent
	leads, hasContact, isShutDown      bool
}

func (s *simulator) view(id uint64) *simView {
	state := s.servers[id].State()
	v := &simView{simLog: simLogOf(&state.Stored, s.everyone()), role: state.Role, commit: state.CommitIndex}
	v.due, v.offered = append(v.due, state.Due...), append(v.offered, state.Offered...)
	v.openCalls, v.isShutDown = len(state.OpenCalls), state.ShutDown
	v.leads, v.hasContact = v.role == "leader" && !v.isShutDown, state.InContact == nil || *state.InContact
	v.durable, v.latest, v.committed = v.simLog, v.membersAt(v.last.Index), v.membersAt(v.commit)
	switch {
	case state.Members != nil:
		v.inForce = simMembersOf(state.Members)
	case s.declares["feature members_on_apply"]:
		v.inForce = v.committed
	default:
		v.inForce = v.latest
	}
	if disk := state.Disk; disk != nil {
		if v.durable, v.writes = simLogOf(&disk.Durable, s.everyone()), len(disk.Writes); v.writes > 0 {
			v.waiting = disk.Writes[v.writes-1].Messages
		}
	}
	if state.Backlog != nil {
		v.backlog = *state.Backlog
	}
	if state.Transferee != nil {
		v.transferee = uint64(*state.Transferee)
	}
	if state.Reads != nil {
		v.reads, v.round, v.expired = simCopy(state.Reads.Pending), state.Reads.Round, state.Reads.Expired
	}
	return v
}

// hasNewSnapshot returns whether the server has committed nothing since its snapshot.
func (v *simView) hasNewSnapshot() bool { return v.commit > 0 && v.commit == v.snapshot.Index }

func (v *simView) hasRead(number uint64) bool {
	for _, pending := range v.reads {
		if pending == number {
			return true
		}
	}
	return false
}

// simMessage is a message, with the fields of all kinds under common names.
type simMessage struct {
	Message
	content             string // all of it, on a network that merges equal messages
	number              int    // among the messages that its run has put in flight
	kind                uint64 // a hash of Kind, of whether it says yes, and of whether it has entries
	term, commit, round uint64
	entry               Position // the entry that it names
	entries             []Entry
	past                []int // see simHistory.past
}

func simMessageOf(message Message) *simMessage {
	m, isYes := &simMessage{Message: message}, false
	for name, value := range message.Fields {
		switch name {
		case "term":
			m.term = simNumber(value)
		case "leader_commit":
			m.commit = simNumber(value)
		case "round":
			m.round = simNumber(value)
		case "prev_log_index", "last_log_index", "last_included_index", "match_index", "index":
			m.entry.Index += simNumber(value) // a sum does not depend on the order of the map
		case "prev_log_term", "last_log_term", "last_included_term":
			m.entry.Term += simNumber(value)
		case "success", "vote_granted", "by_transfer":
			isYes = isYes || value == true
		case "entries":
			m.entries, _ = value.([]Entry)
		}
	}
	m.kind = simHash(simText(m.Kind), simBits(isYes, len(m.entries) > 0))
	return m
}

// isPossibleFrom returns whether it names this sender, and has numbers within the protocol's limits.
func (m *simMessage) isPossibleFrom(sender uint64) bool {
	return m.From == sender && m.To > 0 && (m.To|m.term|m.commit|m.round|m.entry.Index|m.entry.Term)>>53 == 0
}

// simNumber returns the number in a field, or 0. Generated code has pointers, and decoded JSON floats.
func simNumber(value any) uint64 {
	switch number := reflect.Indirect(reflect.ValueOf(value)); {
	case number.CanUint():
		return number.Uint()
	case number.CanInt():
		return uint64(number.Int())
	case number.CanFloat():
		return uint64(number.Float())
	}
	return 0
}

// simCommandNumber returns the number in an entry's command, as simLog.entryAt does.
func simCommandNumber(entry Entry) uint64 {
	if entry.Command == nil || entry.Members != nil {
		return 0
	}
	return numberIn([]byte(*entry.Command))
}
