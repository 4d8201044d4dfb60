// This file has scripted sequences (scenes) that test how a Raft copes with a failing disk. Each leads
// from an error, a crash amid writes, or damage to the harm that a wrong reaction would do. Random
// faults rarely do so in time, since the next write or the next leader repairs most losses.
//
// For example, failEntry lets the write of an entry fail at a server that the commit needs. If that
// server acknowledges the entry anyway, the election that follows loses a committed entry.
//
// The methods belong to the planner, which adds faults and calls to the run. w.unit is the election
// timeout, and w.DiskFaults has a bit for each kind of fault that the user's adapter asks for.

package main

import (
	"slices"

	"raftref/goroutines/disk"
	"raftref/goroutines/protocol"
)

const scenesPerRun = 3

// failDisks plays a few scenes, drawn among those that the adapter's faults allow.
func (p *planner) failDisks() {
	w, usual, atWindow := p.w, p.atDisk, p.atWindow
	defer p.watchDisks(false)
	defer func() { p.atDisk, p.atWindow = usual, atWindow }()
	holdNotes()
	defer releaseNotes()
	for scene := 1; scene <= scenesPerRun; scene++ {
		// These are the chances of random disk faults and crashes, which would disturb a script.
		if p.atDisk, p.atWindow = 0, 0; !p.awaitCalm() {
			return
		}
		p.crashes = -len(w.servers) // a scene needs all its crashes
		switch choice := p.Intn(11); {
		case len(p.followers()) < 2 || !w.mayRestart():
			p.atDisk = usual
			p.failAmidWrites()
		case scene == scenesPerRun && p.missingFaults() != nil:
			p.addMissingFault()
		case choice < 3 && w.DiskFaults&changeErrors != 0:
			p.failEntry(changeErrors)
		case choice < 5 && w.DiskFaults&changeErrors != 0:
			p.failVote()
		case choice < 7 && w.DiskFaults&anyError != 0:
			p.failRecovery()
		case choice%2 == 1:
			p.atDisk = usual
			p.failOverwrite()
		default:
			p.atDisk = usual
			p.failAmidWrites()
		}
	}
}

// missingFaults returns the kinds of the adapter's faults that can strike now, and have not yet. Damage
// comes first, since no other scene has it.
func (p *planner) missingFaults() (missing []protocol.DiskFaults) {
	w, asked := p.w, p.w.DiskFaults&anyError
	if p.damages && !w.conditions[membershipChange] && !w.isAnyDamaged() {
		asked = w.DiskFaults & anyDamage
	}
	// WriteErrors is the lowest bit.
	for kind := protocol.WriteErrors; kind <= asked; kind <<= 1 {
		if asked&kind != 0 && !w.hasStruck(kind) {
			missing = append(missing, kind)
		}
	}
	return missing
}

// addMissingFault plays the scene for one of the missingFaults.
func (p *planner) addMissingFault() {
	missing := p.missingFaults()
	switch kind, s := missing[p.Intn(len(missing))], p.anyHolder(); kind {
	case protocol.TornRecords:
		// A bad repair shows in the entries that the server appends afterwards.
		if p.tearRecord(s); !p.awaitCalm() || !s.isMember() || len(p.followers()) < 2 {
			return
		}
		if len(missing) > 1 && p.Chance(0.3) {
			p.damageRecord(s)
		} else {
			p.onBareQuorum(s, func(string) { p.crashAndRestart(s) })
		}
	case protocol.BadRecords:
		p.damageRecord(s)
	case protocol.ReadErrors:
		p.onBareQuorum(s, func(string) {
			p.injectError(s, kind, p.Intn(2), p.w.unit)
			p.crashAndRestart(s)
		})
	default:
		p.failEntry(kind)
	}
}

// endWithDiskFault gives most runs without disk faults one at their end, where it disturbs no other plan.
func (p *planner) endWithDiskFault() {
	// atDisk is positive if the run has had disk faults, and phases is 0 if it has no random
	// faults.
	if w := p.w; p.atDisk > 0 || p.phases == 0 || w.DiskFaults&(anyError|anyDamage) == 0 || !w.hasCommitted || !p.Chance(0.5) {
		return
	}
	holdNotes()
	defer releaseNotes()
	p.hasDiskFaults, p.aims, p.crashes = true, newAims(), -len(p.w.servers)
	hasBegun := p.beginDiskFaults() && p.w.mayRestart()
	if p.atDisk = 0; hasBegun && p.awaitCalm() && len(p.followers()) > 1 && p.missingFaults() != nil {
		p.addMissingFault()
	}
}

// split returns the fewest members that are a majority, with the given ones among them, and the rest.
// The excluded server is among the rest.
func (p *planner) split(excluded *server, given ...*server) (quorum, rest []*server) {
	quorum = slices.Compact(given)
	rest = p.w.those(func(s *server) bool { return s.isMember() && !slices.Contains(quorum, s) })
	for len(quorum) <= len(rest) {
		if index := p.Intn(len(rest)); rest[index] != excluded {
			quorum, rest = append(quorum, rest[index]), slices.Delete(rest, index, index+1)
		}
	}
	return quorum, rest
}

// anyHolder returns the leader or a follower.
func (p *planner) anyHolder() *server {
	if p.Chance(0.35) {
		return p.leader
	}
	return p.anyOf(p.followers())
}

// onBareQuorum commits entries on a bare majority, and lets crash take one holder down. That one and the
// servers without the entries then elect a leader.
func (p *planner) onBareQuorum(holder *server, crash func(lastValue string)) {
	w, leader, before := p.w, p.leader, p.commits
	holders, rest := p.split(nil, leader, holder)
	apart := p.inject(atOnce, item{Kind: partition, Servers: ids(rest...), Lasts: 4 * w.unit})
	p.writeBurst(int(p.Pick(1, 1, 2, 3)), w.unit/50)
	if w.await(w.unit, func() bool { return p.commits > before }); p.Chance(0.3) {
		p.write(leader, atOnce) // behind a record that is missing or torn
		w.runFor(p.electionTime())
	}
	crash(protocol.Value(p.written))
	// Otherwise TCP delivers the missed entries after the partition.
	if w.allows(protocol.Resets) && holder == leader {
		for _, s := range rest {
			p.inject(atOnce, item{Kind: reset, Servers: ids(leader, s)})
		}
	}
	others := p.inject(atOnce, item{Kind: partition, Servers: ids(without(holders, holder)...), Lasts: 4 * w.unit})
	w.shorten(apart)
	p.electWithout(others, append(rest, holder))
}

// electWithout lets some servers elect a leader and commit a write, and then ends a partition.
func (p *planner) electWithout(apart *item, servers []*server) {
	if p.awaitElection(5*p.w.unit/2, servers...) {
		p.write(p.elected, atOnce)
		p.w.runFor(p.w.unit / 5)
	}
	p.w.shorten(apart)
}

// failEntry makes the write of an entry fail at a server whose copy the commit needs.
func (p *planner) failEntry(kinds protocol.DiskFaults) {
	s := p.anyHolder()
	p.injectError(s, kinds, p.fewCalls(), p.w.unit*3/5)
	p.onBareQuorum(s, func(string) { p.crashAndRestart(s) })
}

// failRecovery makes a call fail while a holder of a committed entry starts, or takes a snapshot.
func (p *planner) failRecovery() {
	s := p.anyHolder()
	p.onBareQuorum(s, func(string) {
		if s.offers(protocol.Call) && p.Chance(0.4) {
			p.failSoon(s, 4)
			p.callAny(s)
		} else if passing := int(p.Pick(0, 0, 1, 1, 1, 2, 2, 3, 4, 5)); p.Chance(0.2) || !p.injectError(s, protocol.ReadErrors, passing, p.w.unit) {
			p.injectError(s, changeErrors, p.fewCalls(), p.w.unit)
		}
		p.crashAndRestart(s)
	})
}

// failEachRead is a scene that restarts a follower with an error at its first read, then at its second,
// and so on. A server that goes on must still have all its data.
func (p *planner) failEachRead() {
	const mostReads = 40
	w, key := p.w, p.key(p.written-1)
	s := p.followers()[0]
	// The writes come one by one, or the follower would lag, and the leader's snapshot would repair it.
	passThreshold := func() {
		for range w.settings.SnapshotThreshold + 2 {
			p.write(p.leader, atOnce)
			w.runFor(p.electionTime())
		}
	}
	passThreshold()
	// passing is the number of reads that succeed. Once it exceeds those of a start, no error
	// strikes.
	for passing, hasStruck := 0, true; passing < mostReads && hasStruck && p.awaitCalm(); passing++ {
		lives := s.lives
		p.stage(item{Kind: readError, Servers: ids(s), Lasts: w.unit / 6, Fault: disk.Fault{Passing: passing}})
		p.stage(item{Kind: kill, Servers: ids(s)})
		w.runFor(w.unit / 2)
		goesOn := s.isUp() && s.life.hasDiskError
		if hasStruck = goesOn || !s.isUp() || s.lives > lives+1; goesOn {
			passThreshold() // its next snapshot would keep the harm beyond a restart
			p.audit(s, key)
		}
		if w.hasStruck(protocol.ReadErrors) {
			w.reach(failedStartScene)
		}
	}
}

// failVote makes the write of a vote fail in an election that a bare majority hears of. That voter then
// crashes, and meets a rival of the same term: the old leader, which has been down meanwhile.
func (p *planner) failVote() {
	w, leader := p.w, p.leader
	// With isOwn, the voter is chosen beforehand, so the vote that fails may be that for itself.
	voter, isOwn := p.anyOf(p.followers()), p.Chance(0.3)
	if isOwn { // it may be the first to stand
		p.injectError(voter, changeErrors, int(p.Pick(0, 0, 1)), 2*w.unit)
	}
	var quorum, rivals []*server
	var hidden *item
	p.onCandidacy = func(s *server) {
		if s == leader || !s.isMember() {
			return
		}
		if p.onCandidacy = nil; !isOwn {
			voter = p.anyOf(w.those(func(other *server) bool { return other.isMember() && other != s && other != leader }))
			// Many Rafts store the new term, and then the vote.
			p.injectError(voter, changeErrors, int(p.Pick(0, 0, 1, 1, 1, 2, 3)), w.unit/2)
		}
		quorum, rivals = p.split(leader, s, voter)
		hidden = p.inject(atOnce, item{Kind: cut, Servers: append(ids(s), ids(rivals...)...), IsMutual: true, Lasts: 4 * w.unit})
	}
	p.crash(leader, atOnce, p.timeoutsBetween(0.3, 0.6))
	for end := now() + 2*w.unit; hidden == nil && now() < end; {
		w.runFor(p.electionTime() / 10)
	}
	if p.onCandidacy = nil; hidden == nil {
		return
	}
	// quorum[0] is the candidate.
	if p.elected != quorum[0] && !p.awaitElection(w.unit*3/5, quorum[0]) {
		w.shorten(hidden)
		return
	}
	p.crash(voter, atOnce, p.timeoutsBetween(0.1, 0.3))
	apart := p.inject(atOnce, item{Kind: partition, Servers: ids(without(quorum, voter)...), Lasts: 4 * w.unit})
	w.shorten(hidden)
	p.electWithout(apart, append(rivals, voter))
}

// failOverwrite aims at a deposed leader while it replaces the end of its log by a shorter one.
func (p *planner) failOverwrite() {
	w, old := p.w, p.leader
	apart := p.inject(atOnce, item{Kind: partition, Servers: ids(old), Lasts: 4 * w.unit})
	p.writeBurst(4, atOnce)
	if p.awaitElection(2*w.unit, p.followers()...) {
		p.write(p.elected, atOnce)
		w.runFor(p.electionTime())
		p.failSoon(old, int(p.Pick(3, 8))) // a store may need several calls for the new term first
	}
	w.shorten(apart)
	w.runFor(p.timeoutsBetween(1, 1.5))
}

// failAmidWrites keeps the servers busy. It aims at rare windows, as in a snapshot, and at the writes
// that follow them.
func (p *planner) failAmidWrites() {
	// left is the number of faults that are still to be aimed.
	w, left := p.w, 3
	p.onFileChange = func(s *server, change disk.Change) bool {
		if left == 0 || p.fileChanges[s] > 0 {
			return false
		}
		// A window is the moment after a step on a file. Its weight is 0 unless it is rare.
		if p.Chance(0.03 + 0.1*p.weight(p.pass(s, change))) {
			left--
			p.failSoon(s, int(p.Pick(1, 3)))
		}
		return true
	}
	if s := p.anyOf(p.followers()); s != nil && p.Chance(0.5) {
		p.inject(atOnce, item{Kind: partition, Servers: ids(s), Lasts: p.timeoutsBetween(0.2, 0.5)})
	}
	if !w.mayRestart() { // its storage may have no files to watch
		p.injectError(w.servers[p.Intn(len(w.Members))], anyError, p.Intn(4), 2*w.unit)
	}
	for range 8 {
		p.watchDisks(left > 0)
		p.Propose(int(p.Pick(1, 1, 3)))
		if p.Chance(0.3) {
			p.callOperator()
		}
		w.runFor(p.timeoutsBetween(0.1, 0.3))
	}
	p.onFileChange = nil
	p.watchDisks(false)
}

// damageRecord damages one holder of entries that a bare majority has committed.
func (p *planner) damageRecord(s *server) {
	w := p.w
	p.onBareQuorum(s, func(lastValue string) {
		if s.offers(protocol.Call) && p.Chance(0.4) {
			p.callAny(s)
		}
		it := item{Kind: badRecord, Servers: ids(s)}
		if p.Chance(0.5) {
			it.Holds = lastValue
		}
		p.inject(atOnce, it)
		if p.Chance(0.4) { // it must still know of the damage after its next crash
			w.after(p.timeoutsBetween(0.05, 0.4), func() { p.crashAndRestart(s) })
		}
	})
}

// tearRecord cuts a server's power right after writes, until a record is torn.
func (p *planner) tearRecord(s *server) {
	for attempts := 0; attempts < 3 && !s.isDamaged && s.isUp(); attempts++ {
		p.onFileChange = func(other *server, change disk.Change) bool {
			if other != s || change.Kind != disk.Write {
				return false
			}
			p.onFileChange = nil
			p.inject(atOnce, item{Kind: tornRecord, Servers: ids(s), Lasts: p.w.unit / 10})
			return true
		}
		p.watchDisks(true)
		p.write(p.leader, atOnce)
		p.w.runFor(p.w.unit / 4)
	}
	p.onFileChange = nil
	p.watchDisks(false)
}
