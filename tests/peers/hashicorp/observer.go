// What is observed of a server. Raft's own goroutines call this, and each call writes a line.
package main

import (
	"github.com/hashicorp/raft"
)

const (
	electionTimeout = "election_timeout"
	// The format's event for everything that has none of its own. Here, a server stores something, or
	// gets another role, some time after the message that is the reason.
	otherwise = "heartbeat_timeout"
)

// observer knows what the lines of a server have shown so far.
type observer struct {
	server string
	trace  *trace
	shown  state
	ready  chan struct{} // closed when the role is observed, too
	stands bool          // whether Raft calls itself a candidate
	ended  bool          // whether the server has stopped
}

// step writes a line that begins a step, with the state after this change.
func (o *observer) step(l line, change func(*state)) {
	o.trace.Lock()
	defer o.trace.Unlock()
	if o.ended {
		return
	}
	change(&o.shown)
	l.Server, l.State = o.server, &o.shown
	o.trace.write(l)
	o.shown.Log = log{o.shown.Log.From + uint64(len(o.shown.Log.Entries)), encode()}
	o.shown.CommitIndex = nil // only known at a start
}

// output writes a line that belongs to an earlier step.
func (o *observer) output(l line) {
	o.trace.Lock()
	defer o.trace.Unlock()
	l.Server = o.server
	o.trace.write(l)
}

var roles = map[interface{}]string{raft.Follower: "follower", raft.Leader: "leader"}

// unchanged is the change of a step that only begins: what follows from it has lines of its own.
func unchanged(*state) {}

// begins shows what is on the disk when a server starts. It knows of no committed entry yet.
func (o *observer) begins(event string, disk *raft.InmemStore, snapshot raft.SnapshotMeta) {
	logs := []*raft.Log{}
	last, _ := disk.LastIndex()
	for index := snapshot.Index + 1; index <= last; index++ {
		logs = append(logs, entryAt(disk, index))
	}
	term, vote := termAndVote(disk)
	o.step(line{Event: event}, func(s *state) {
		after := log{snapshot.Index + 1, encode(logs...)}
		*s = state{term, vote, "follower", new(uint64), after, snapshot.Index, snapshot.Term,
			membersOf(snapshot.Configuration)}
	})
}

// ends lets no line follow: a client may still be about to propose something.
func (o *observer) ends() {
	o.trace.Lock()
	defer o.trace.Unlock()
	o.ended = true
}

// leads tells whether the server has become leader; only Raft's main goroutine may ask.
func (o *observer) leads() bool { return o.shown.Role == "leader" }

// storesTerm shows a new term. A candidate enters one only to begin an election: if it learns of
// a newer term, it first becomes a follower.
func (o *observer) storesTerm(term uint64, vote *string) {
	<-o.ready
	event, role := otherwise, o.shown.Role
	if o.stands {
		event, role = electionTimeout, "candidate"
	}
	o.step(line{Event: event}, func(s *state) {
		s.CurrentTerm, s.VotedFor, s.Role = term, vote, role
	})
}

func (o *observer) storesVote(vote *string) {
	o.step(line{Event: otherwise}, func(s *state) { s.VotedFor = vote })
}

// storesLog shows a log that has changed from an index on, where it now has these entries.
func (o *observer) storesLog(from uint64, logs ...*raft.Log) {
	o.step(line{Event: otherwise}, func(s *state) {
		s.Log = log{from, encode(logs...)}
		s.endAtSnapshot()
	})
}

// storesSnapshot shows a new snapshot. Raft keeps all entries after it.
func (o *observer) storesSnapshot(snapshot raft.SnapshotMeta) {
	event := otherwise
	if snapshot.Index < o.now().Log.From {
		event = "compact"
	}
	o.step(line{Event: event}, func(s *state) {
		s.SnapshotIndex, s.SnapshotTerm = snapshot.Index, snapshot.Term
		s.SnapshotMembers = membersOf(snapshot.Configuration)
		s.endAtSnapshot()
	})
}

// endAtSnapshot lets a log that is shorter than the snapshot end with that, as Raft does.
func (s *state) endAtSnapshot() {
	if s.Log.From+uint64(len(s.Log.Entries)) <= s.SnapshotIndex {
		s.Log = log{s.SnapshotIndex + 1, encode()}
	}
}

// now returns the state that the lines have shown.
func (o *observer) now() state {
	o.trace.Lock()
	defer o.trace.Unlock()
	return o.shown
}

// changesRole is a filter for Raft's observations, since Raft calls filters where it changes its
// role, and sends observations to a channel. It lets none pass: nobody waits for them.
func (o *observer) changesRole(observation *raft.Observation) bool {
	switch role := observation.Data; role {
	case raft.Follower, raft.Leader:
		o.stands = false
		o.step(line{Event: otherwise}, func(s *state) { s.Role = roles[role] })
	case raft.Candidate:
		o.stands = true // its next action is to store a new term, which shows the role, too
	}
	return false
}

// proposes shows a command that a client passes to the server, whether it leads or not.
func (o *observer) proposes(command string) {
	o.step(line{Event: "propose", Command: command}, unchanged)
}

// receives shows a message before Raft handles it.
func (o *observer) receives(m *message) { o.step(line{Event: "receive", Message: m}, unchanged) }

// sends shows a message before it leaves.
func (o *observer) sends(m *message) { o.output(line{Event: "send", Message: m}) }

// applies shows an entry that is applied.
func (o *observer) applies(log *raft.Log) {
	o.output(line{Event: "apply", Index: log.Index, Entry: encode(log)[0]})
}
