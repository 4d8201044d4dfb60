// This file takes what the user's adapter reports from inside a server's process: that it has started,
// a change of its term, role or log, an applied command, the answer to a client. It notes these for
// raft-ref, which checks them after the run. It also keeps a view of each server, by which faults are
// aimed and the recovery is judged.

package main

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"raftref/goroutines/messages"
	"raftref/goroutines/protocol"
)

// A view is what a life has reported of itself.
type view struct {
	role      string
	roleSince time.Duration
	termSince time.Duration
	commit    int64
	// tornCommit is the commit index in a sample that was dropped, unless a whole one has followed.
	tornCommit *int64
	tornSince  time.Duration
	// first is the index of log[0].
	first int64
	log   []protocol.Entry
	// appliedProbe and committedProbe tell that it has got as far as a write of the fault-free phase.
	appliedProbe, committedProbe bool
	// applications counts the applied commands of clients, and hasRestored is set by a snapshot.
	applications int
	hasRestored  bool
}

// progress is what the run has shown of commits.
type progress struct {
	// hasCommitted is set once some command of a client seems to be committed.
	hasCommitted bool
	// These tell which evidence of a commit the adapter has given so far.
	showsApplied, showsCommit, showsLogValues bool
	highestCommit                             int64
	commitsFromZero, hasEntryAtZero           bool // with both, the commit index is a count of entries
	// emptyApplications counts the applied commands without a value.
	emptyApplications int
	// wasTooSlow is set if the planner has given up on a cluster that did not begin to work.
	wasTooSlow       bool
	isProgressHidden bool
	// candidatesFollow is set once a server has learnt of a commit without ceasing to be a candidate.
	candidatesFollow bool
	// hasDecoded is set once a message of Raft was decoded.
	hasDecoded bool
	// lastRequest has the time of the last decoded request on each route.
	lastRequest map[route]time.Duration
}

func (w *world) receive(s *server, report protocol.Report) {
	switch {
	case report.Started != nil:
		w.started(s, report.Started)
	case report.Answer != nil && report.Answer.ID == setUpID:
		w.setUpAnswer = report.Answer
	case report.Answer != nil:
		w.answered(s, report.Answer)
	case report.Change != nil:
		w.changed(s, report.Change)
	case report.TornCommit != nil:
		if s.life.tornCommit == nil {
			s.life.tornSince = now()
		}
		s.life.tornCommit = report.TornCommit
	case report.Applied != nil:
		w.applied(s, report.Applied)
	case report.Recovered != nil:
		w.recovered(s, report.Recovered)
	case report.Declined != nil:
		noteDeclined(s, report.Declined)
	case report.Printed != nil:
		w.takeLastWords(s, report.Printed)
	case report.UsesThreshold:
		if !w.reached[variedThreshold] {
			noteEvent(meaning{Kind: "setting"}, object{}, "the snapshot threshold is %d entries", w.settings.SnapshotThreshold)
		}
		w.reach(variedThreshold)
	case report.HasDiskError:
		if !s.life.hasDiskError {
			noteEvent(meaning{Kind: "disk-error"}, object{"server": s.id}, "server %d gets an error from the adapter's own fault", s.id)
		}
		w.markError(s)
	case report.Stops:
		w.markError(s)
	case report.IsDamaged:
		w.takeOwnDamage(s)
	}
}

func (w *world) started(s *server, started *protocol.Started) {
	s.life.isStarted, s.life.parts, s.life.calls = true, started.Has, started.Calls
	for _, part := range started.Has {
		w.has[part] = true
	}
}

// changed notes the parts of a state that have changed. A log of null is not known.
// In a Change, nil or "" means "as before". The log keeps its entries from First up to From, and
// Add follows them.
func (w *world) changed(s *server, change *protocol.Change) {
	l, fields := s.life, object{"server": s.id, "life": s.lives}
	w.warnOfLongLock(l)
	if l.tornCommit = nil; *change == (protocol.Change{}) {
		return
	}
	if change.Term != nil {
		fields["term"], l.termSince = *change.Term, now()
	}
	if change.Vote == protocol.NoVote {
		fields["vote"] = nil
	} else if change.Vote != nil {
		fields["vote"] = change.Vote
	}
	if change.Role != "" {
		fields["role"], l.role, l.roleSince = change.Role, change.Role, now()
		l.seemsLeader = change.Role == protocol.Leader
	}
	if change.Applied != nil {
		fields["applied"] = *change.Applied
	}
	if change.HasGap {
		w.warn("gap", "a log skips an index, and is not judged meanwhile. If the Raft does not go by the entries' indexes, set State.FirstIndex")
	}
	if change.LosesLog {
		fields["log"], l.log = nil, nil
	}
	if log := change.Log; log != nil {
		added := make([][2]any, len(log.Add))
		for i, entry := range log.Add {
			entry.Values = w.submittedOf(entry.Values)
			log.Add[i] = entry
			added[i] = [2]any{entry.Term, orNull(entry.Values)}
			w.showsLogValues = w.showsLogValues || entry.Values != ""
		}
		fields["log"] = object{"first": log.First, "from": log.From, "add": added}
		var kept []protocol.Entry
		if log.From > log.First {
			kept = l.log[log.First-l.first : log.From-l.first]
		}
		l.first, l.log = log.First, append(kept, log.Add...)
	}
	isNewCommit := false
	if change.Commit != nil {
		if *change.Commit > l.commit && change.Role == "" && change.Term == nil && strings.HasSuffix(l.role, protocol.Candidate) {
			w.candidatesFollow = true
		}
		fields["commit"], l.commit = *change.Commit, *change.Commit
		// The first commit index that is ever shown is only a starting point, and no new commit.
		w.commitsFromZero = w.commitsFromZero || !w.showsCommit && l.commit == 0
		isNewCommit = w.showsCommit && l.commit > w.highestCommit
		if isNewCommit || !w.showsCommit {
			w.highestCommit = l.commit
		}
		w.showsCommit, w.hasCommitted = true, w.hasCommitted || isNewCommit
	}
	note("state", fields)
	w.hasEntryAtZero = w.hasEntryAtZero || l.first == 0 && len(l.log) > 0 && l.log[0] != protocol.Entry{}
	// Look among the committed entries for the writes that follow the faults (probes), and for
	// values that were given to a minority. If the commit index is a count, the entry at it is not
	// committed.
	if (w.haveEnded || len(w.cutOff) > 0) && w.showsCommit {
		for i, entry := range l.log[:max(0, min(int64(len(l.log)), l.commit-l.first+1))] {
			l.committedProbe = l.committedProbe || w.hasProbe(entry.Values)
			isCommitted := l.first+int64(i) < l.commit || !(w.commitsFromZero && w.hasEntryAtZero)
			if isCommitted && !w.DoubtsStates {
				w.seeCommitted(entry.Values, "commits")
			}
		}
	}
	w.planner.seeChange(s, change, isNewCommit)
}

// warnOfLongLock warns if a life's samples have been dropped for many election timeouts.
func (w *world) warnOfLongLock(l *life) {
	if l.tornCommit != nil && now()-l.tornSince > 5*w.unit {
		w.warn("lock", "states were not read for a long time, since a mutex on a path of goroutines.Field was held")
	}
}

func (w *world) applied(s *server, applied *protocol.Application) {
	fields := object{"server": s.id, "life": s.lives}
	// The state machine has kept its state over a restart, up to this index.
	if applied.IsResumed {
		fields["resume"], fields["index"] = true, *applied.Index
		note("applied", fields)
		return
	}
	applied.Values = w.submittedOf(applied.Values)
	if applied.IsRestore {
		fields["restore"] = true
	} else {
		fields["value"] = orNull(applied.Values)
	}
	if applied.Index != nil {
		fields["index"] = *applied.Index
	}
	if applied.Values == "" && applied.Index == nil && !applied.IsRestore {
		return
	}
	note("applied", fields)
	w.has[protocol.Applied] = true
	if applied.IsRestore && s.life.isStarted { // an earlier one comes from the server's own disk
		s.life.hasRestored = true
		w.planner.afterRestore(s)
	}
	if applied.Values != "" {
		w.showsApplied, w.hasCommitted = true, true
		s.life.appliedProbe = s.life.appliedProbe || w.hasProbe(applied.Values)
		s.life.applications++
		w.seeCommitted(applied.Values, "applies")
		w.planner.seeApplication(s, applied.Values)
	} else if !applied.IsRestore {
		w.emptyApplications++
	}
}

func orNull(text string) any {
	if text == "" {
		return nil
	}
	return text
}

// hasProbe reports whether joined values include a write of the current recovery. Those have the
// highest numbers, and values of equal length compare as their numbers do.
func (w *world) hasProbe(values string) bool {
	return slices.Max(strings.Split(values, ",")) >= protocol.Value(w.firstProbe)
}

// observeMessage takes a decoded request or reply as it leaves.
func (w *world) observeMessage(message messages.Message) {
	w.hasDecoded = w.hasDecoded || message.Kind != messages.Other
	if !message.IsReply {
		w.lastRequest[route{message.From, message.To}] = now()
	}
	if message.Kind == messages.Snapshot && !message.IsReply {
		w.seeSnapshot(w.server(message.To))
	}
	// If the adapter reports no roles, AppendEntries shows a leader, and RequestVote a non-leader.
	isNewLeader := false
	if sender := w.server(message.From); message.Kind == messages.Append && !message.IsReply && sender.isUp() && sender.life.role == "" {
		isNewLeader, sender.life.seemsLeader = !sender.life.seemsLeader, true
	} else if message.Kind == messages.Vote && !message.IsReply && sender.isUp() && sender.life.role == "" {
		sender.life.seemsLeader = false
	}
	w.planner.seeMessage(message, isNewLeader)
}

// noteDeclined notes a protocol.Declined. The checker decides what it means for the verdict.
func noteDeclined(s *server, data []byte) {
	var call protocol.Declined
	if err := json.Unmarshal(data, &call); err != nil {
		giveUp("cannot read a server's report: %v", err)
	}
	note("declined", object{
		"server": s.id, "life": s.lives, "call": call.Call, "program": call.Program, "errno": call.Errno,
		"is_optional": call.IsOptional, "is_harmless": call.IsHarmless,
	})
}
