// This file checks liveness. Each run ends with a phase without faults, in which the cluster must
// commit a new write, bring all members up to date, and still have all acknowledged values (reads.go).
// awaitRecovery is the entry point.
//
// Each of these steps is repeated until it succeeds, or until its patience, a generous limit in
// virtual time, is used up. In that case the run has a stall, which is noted for raft-ref with the
// stacks of the servers concerned.

package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftref/goroutines/protocol"
	"raftref/goroutines/steering"
)

// A probe is a write of the fault-free phase. It has a key of its own, so that it hides no lost write.
const (
	probeKey   = "z"
	firstProbe = 9000
	lastProbe  = 9999
)

// A recovery is the fault-free phase.
type recovery struct {
	*world
	probes []*operation
	// commitBefore is the highest commit index at the end of the faults.
	commitBefore int64
	began        time.Duration
	// firstOperation is the index of the first call of this phase, which comes after firstMoment.
	firstOperation int
	firstMoment    float64
	// retries says why the latest step was given up before the end of the patience, if it was.
	retries string
}

// patience returns the time that a cluster gets for each step of its recovery. After failed dials,
// grpc-go backs off for up to 144 seconds.
// A leader may repair a long log by one entry for each heartbeat, first backwards and then forwards.
func (w *world) patience() time.Duration { return cmp.Or(w.shortPatience, w.fullPatience()) }

// fullPatience is at least 100 election timeouts (w.unit), plus one for each write of a long log,
// plus the time for which the faults may still hold the cluster up.
func (w *world) fullPatience() time.Duration {
	return max(100*w.unit, 150*time.Second) + time.Duration(w.loaded)*w.unit + w.aftermath
}

func (w *world) newRecovery() *recovery {
	w.findStores()
	w.traffic = newTraffic()
	return &recovery{world: w, commitBefore: w.highestCommit, began: now(), firstOperation: len(w.operations), firstMoment: float64(w.lastMoment) / 1e6}
}

// awaitRecovery checks that the cluster commits again, that all members catch up, and that it still
// has all values. It notes a stall if not.
func (w *world) awaitRecovery() {
	r := w.newRecovery()
	r.awaitStarts()
	if r.rest() && r.awaitCommit() && r.awaitMembers() && r.readBack() && r.readAgain() && r.compareMachines() &&
		r.readAll() && r.awaitChange() && r.awaitSteadySockets() {
		steering.Note("recovered", "")
		w.noteIdleWaits()
		if w.wasTooSlow {
			steering.Note("cut", fmt.Sprintf("it has no faults, since the cluster has committed nothing in its first %v", w.patience()))
		}
	}
}

// await is the world's, within the limit on work. Beyond that, the run ends without a verdict on its
// recovery.
func (r *recovery) await(patience time.Duration, holds func() bool) bool {
	return r.world.await(patience, func() bool {
		// In a long wait, record the executed code of only the last steps.
		if r.spectra != nil && now()-r.began > 10*r.unit {
			r.spectra.keepsLast = true
		}
		if holds() {
			return true
		}
		r.limitWork()
		return false
	})
}

// mustRun reports whether the cluster counts on a server.
// It does not if the server has exited for good, or a lasting fault keeps it away.
func (s *server) mustRun() bool { return s.isMember() && s.lastExit == nil && s.loss == "" }

func (r *recovery) awaitStarts() {
	isLate := func(s *server) bool { return s.mustRun() && !s.isReady() }
	if r.await(r.fullPatience(), func() bool { return len(r.those(isLate)) == 0 }) {
		return
	}
	late := r.those(isLate)
	// Without a fault, or if no server has ever started, the adapter is at fault.
	if !r.hasInjected || len(r.has) == 0 {
		problem := fmt.Sprintf("the start of %s has not ended after %v", serverNames(ids(late...)), r.patience())
		r.refuseWith(refusal{Problem: problem, Advice: advise("finish-start"), Details: blockedStart(late[0])})
	}
	r.stall("no-start", late, "%s has not started", serverNames(ids(late[0])))
	r.finish()
}

// rest lets the cluster settle without commands, which would hide a member that ignores heartbeats.
func (r *recovery) rest() bool {
	r.runFor(r.unit / 2)
	began := now()
	leaders := r.those(func(s *server) bool { return s.isUp() && s.life.role == protocol.Leader })
	// standing returns the servers that have been candidates or pre-candidates all this time. With
	// tornCommit, the last sample of the state was dropped, so the role may be outdated.
	standing := func() []*server {
		return r.those(func(s *server) bool {
			return s.mustRun() && s.isUp() && strings.HasSuffix(s.life.role, protocol.Candidate) && s.life.roleSince <= began && s.life.tornCommit == nil
		})
	}
	isDeposed := func() bool { return !leaders[0].isUp() || leaders[0].life.roleSince > began }
	// A leader may have missed a change of the members, and so may not know all of them.
	if len(leaders) != 1 || r.conditions[membershipChange] ||
		r.await(r.patience(), func() bool { return isDeposed() || len(standing()) == 0 || r.candidatesFollow }) {
		r.warnOfCandidates(standing())
		return true
	}
	s := standing()[0]
	role := s.life.role
	// If it takes the next command as a candidate, only the name of its role is wrong.
	if r.probe(0); r.await(callTimeout*r.unit, func() bool { return r.candidatesFollow }) {
		r.warnOfCandidates(standing())
		return true
	}
	r.stall("ignores-leader", []*server{s}, "server %d is still a %s, although server %d has led all the time", s.id, role, leaders[0].id)
	return false
}

func (r *recovery) warnOfCandidates(standing []*server) {
	if len(standing) > 0 && r.candidatesFollow {
		r.warn("candidate", "a server follows a leader, but keeps the role %s (§5.2)", standing[0].life.role)
	}
}

// blockedStart returns the stack of the goroutine that runs a server's start function.
func blockedStart(s *server) string {
	if s.isUp() {
		for stack := range strings.SplitSeq(s.life.process.Stacks(), "\n\n") {
			if strings.Contains(stack, "goroutines.live(") {
				return "\n" + stack
			}
		}
	}
	return ""
}

// persist repeats an attempt, less and less often, until its goal is reached. It gives up early if
// the stalled servers, which may be nil, only retry.
func (r *recovery) persist(patience time.Duration, attempt func(round int), isReached func() bool, stalled func() []*server) bool {
	pause, reached := r.unit/2, ""
	r.traffic, r.retries = newTraffic(), ""
	isDecided := func() bool {
		if isReached() || stalled == nil {
			return isReached()
		}
		if indexes := commitIndexes(stalled()); indexes != reached { // they may only be slow
			r.traffic, reached = newTraffic(), indexes
		} else if sender, receiver := r.retrying(stalled()); sender != nil {
			r.retries = fmt.Sprintf("; server %d has answered about %d requests of server %d in vain",
				receiver.id, r.traffic.exchanges(sender, receiver)/100*100, sender.id)
		}
		return r.retries != ""
	}
	for end, round := now()+patience, 0; !isReached(); round++ {
		if now() >= end || r.retries != "" {
			return false
		}
		attempt(round)
		r.await(pause, isDecided)
		pause = min(pause*5/4, r.fullPatience()/20)
	}
	return true
}

// commitIndexes returns a text that changes whenever one of the servers commits or restarts.
func commitIndexes(servers []*server) (text string) {
	for _, s := range servers {
		if s.isUp() {
			text += fmt.Sprintln(s.id, s.lives, s.life.commit)
		}
	}
	return text
}

// targets returns the servers that a round of calls goes to: the leader, and now and then all.
func (r *recovery) targets(round int) []*server {
	leaders := r.those(func(s *server) bool { return s.isReady() && s.life.seemsLeader && s.loss == "" })
	if len(leaders) > 0 && round%4 != 3 {
		return []*server{leaders[round%len(leaders)]}
	}
	return r.those(func(s *server) bool { return s.isReady() && s.status != spare && s.loss == "" })
}

func (r *recovery) ask(s *server, it item) *operation {
	it.At, it.Servers = now(), ids(s)
	if it.Kind != protocol.Local && it.Kind != protocol.ReadAll {
		fields := object{"server": s.id}
		if it.Value != "" {
			fields["value"] = it.Value
		}
		noteEvent(meaningOf(&it), fields, "%s", callText(&it))
	}
	return r.call(&it)
}

// probe writes a new value to probeKey, and reads that key wherever a read can show the commit.
func (r *recovery) probe(round int) {
	for _, s := range r.targets(round) {
		it := item{Kind: protocol.Write, Key: probeKey, Value: protocol.Value(r.firstProbe + len(r.probes))}
		if !s.offers(it.Kind) {
			it.Kind = protocol.Propose
		}
		if r.firstProbe+len(r.probes) <= lastProbe {
			r.probes = append(r.probes, r.ask(s, it))
		}
		// Without Write, only a read may show that a probe is committed.
		if it.Kind == protocol.Propose && s.offers(protocol.Read) {
			r.ask(s, item{Kind: protocol.Read, Key: probeKey})
		}
	}
	for _, s := range r.those(func(s *server) bool { return s.offers(protocol.Local) }) {
		r.ask(s, item{Kind: protocol.Local, Key: probeKey})
	}
}

// hasShownProbe reports whether a call of one of these kinds has proved that a probe is committed.
// If a server is given, only its calls count.
func (r *recovery) hasShownProbe(s *server, kinds ...string) bool {
	return slices.ContainsFunc(r.operations[r.firstOperation:], func(op *operation) bool {
		return op.Key == probeKey && op.hasSucceeded() && slices.Contains(kinds, op.Kind) &&
			(op.Kind == protocol.Write || r.hasProbe(op.answer.Value)) && (s == nil || op.Servers[0] == s.id)
	})
}

func (r *recovery) isCommitted() bool {
	if r.has[protocol.Write] {
		return r.hasShownProbe(nil, protocol.Write)
	}
	// If the adapter shows nothing but a commit index, its growth must do.
	if r.showsCommit && !r.showsLogValues && !r.showsApplied && r.highestCommit > r.commitBefore && len(r.probes) > 0 {
		return true
	}
	return r.hasShownProbe(nil, protocol.Read, protocol.Local) ||
		len(r.those(func(s *server) bool { return s.isUp() && (s.life.appliedProbe || s.life.committedProbe) })) > 0
}

func (r *recovery) awaitCommit() bool {
	// The first applied command may still come. If not, the probes serve only the recorded messages.
	if r.isProgressHidden = !r.persist(15*r.unit, r.probe, r.canShowCommit, nil); r.isProgressHidden {
		return false
	}
	if r.persistDespiteRemoval(r.probe, r.isCommitted, func() []*server { return r.those((*server).mustRun) }) {
		return true
	}
	for _, s := range r.servers {
		if s.lastExit != nil {
			r.fail(s, "exit", *s.lastExit)
		}
	}
	// Many applied commands, none with a client's value, point to a mistake of the adapter.
	if !r.has[protocol.Write] && !r.showsApplied && r.emptyApplications > 10*len(r.servers) {
		r.refuse("no command of Server.ApplyAt has a client's value, such as %q: submit Command.Value as it is, and report the decoded command", protocol.Value(1))
	}
	r.stall("no-commit", r.those((*server).isUp), "the cluster has committed no command%s", r.lastErrors(protocol.Write, protocol.Propose))
	return false
}

func (w *world) canShowCommit() bool {
	return w.has[protocol.Write] || w.has[protocol.Read] || w.has[protocol.Local] || w.has[protocol.Applied] || w.showsCommit
}

// persistDespiteRemoval is persist for a cluster from which servers may have been removed. Such a
// server may disrupt the others by its elections. But they may also need its vote, until they learn
// that the removal is committed. So both are tried.
func (r *recovery) persistDespiteRemoval(attempt func(int), isReached func() bool, stalled func() []*server) bool {
	if r.persist(r.patience(), attempt, isReached, stalled) {
		return true
	}
	outsiders := r.those(func(s *server) bool { return s.status == leaving || s.status == removed })
	for _, s := range outsiders {
		r.retire(s)
	}
	return len(outsiders) > 0 && r.persist(r.patience(), attempt, isReached, stalled)
}

// awaitMembers waits until each member has got as far as a probe, by the best evidence that it gives.
func (r *recovery) awaitMembers() bool {
	commit := r.highestCommit
	isBehind := func(s *server) bool {
		switch {
		case !s.mustRun():
			return false
		case !s.isReady():
			return true
		case s.offers(protocol.Local): // a server that gets only snapshots has not caught up
			return !r.hasShownProbe(s, protocol.Local) || s.life.hasRestored && r.showsApplied && !s.life.appliedProbe
		case r.showsApplied:
			return !s.life.appliedProbe
		}
		// The commit index of a dropped sample is the newer one.
		return r.showsCommit && *cmp.Or(s.life.tornCommit, &s.life.commit) < commit
	}
	haveCaughtUp := func() bool { return len(r.those(isBehind)) == 0 }
	if r.await(r.unit/2, haveCaughtUp) || r.persistDespiteRemoval(r.probe, haveCaughtUp, func() []*server { return r.those(isBehind) }) {
		return true
	}
	behind := r.those(isBehind)
	r.stall("behind", behind, "the cluster commits, but %s has not caught up", serverNames(ids(behind[0])))
	return false
}

// lastErrors returns the last error of each server for calls of these kinds, as the end of a sentence.
func (r *recovery) lastErrors(kinds ...string) (text string) {
	for _, s := range r.servers {
		for _, op := range slices.Backward(r.operations) {
			if op.Servers[0] == s.id && slices.Contains(kinds, op.Kind) && op.answer != nil && op.answer.HasFailed {
				text += fmt.Sprintf("; server %d says %q", s.id, op.answer.Error[:min(len(op.answer.Error), 100)])
				break
			}
		}
	}
	return text
}

// stall notes that the cluster has not recovered, with the goroutines of the servers concerned.
func (r *recovery) stall(key string, concerned []*server, format string, values ...any) {
	gone, isLoss := r.gone()
	if isLoss {
		note("finding", object{"rule": "ClientAnswers", "key": "lost-write", "summary": gone})
		return
	}
	waited := rounded(min(r.patience(), now()-r.began))
	text := fmt.Sprintf("%v after the faults have ended, ", waited)
	if !r.hasFault {
		text = fmt.Sprintf("in %v without any fault, ", waited)
	}
	if lost := r.lost(); len(lost) > 0 {
		key, text = "majority-"+key, fmt.Sprintf("in %v without %s, but with a healthy majority, ", waited, serverNames(ids(lost...)))
	}
	text += fmt.Sprintf(format, values...) + r.deadThread(concerned) + r.retries + gone
	if largest := r.largestCommand(); largest != nil {
		text += fmt.Sprintf("; the largest command, %s, has %d bytes", largest.Value, largest.Size)
	}
	// A cluster that commits on all its members has the connections that it needs.
	mayLackLinks := !strings.HasSuffix(key, "-read") && r.retries == "" && len(r.lasting) == 0
	var remedy *advice
	if unreached := r.network.Unreached(); mayLackLinks && len(unreached) > 0 {
		text += "; no server has ever listened on " + strings.Join(unreached, ", ")
		remedy = advise("see-addresses")
	}
	if id, peer, keepsDead := r.network.KeptDead(); keepsDead {
		text += fmt.Sprintf("; server %d keeps a dead connection to server %d, although a new one would work: "+
			"close a connection that does not answer", id, peer)
	} else if pairs := r.network.NotRedialled(); mayLackLinks && len(pairs) > 0 {
		text += "; no server dials again after a connection breaks (" + strings.Join(pairs, ", ") + "): retry after an error, on a new connection"
	} else if mayLackLinks {
		text += r.silentRoute(concerned)
	}
	stacks := map[int]string{}
	for _, s := range concerned {
		if s.isUp() {
			stacks[s.id] = s.life.process.Stacks()
		}
	}
	r.noteWaits()
	r.noteSilences()
	note("stall", object{"key": key, "text": text, "advice": remedy, "servers": append([]int{}, ids(concerned...)...), "stacks": stacks})
}

// largestCommand returns the largest padded command of the run, or nil.
func (w *world) largestCommand() (largest *operation) {
	for _, op := range w.operations {
		if op.Size > 0 && (largest == nil || op.Size > largest.Size) {
			largest = op
		}
	}
	return largest
}
