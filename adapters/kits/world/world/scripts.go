// This file has the steps of which the scripts of scenes are made. A step acts at the instant of a sign
// (signs.go), and not after a delay, so that it fits Rafts with any timing. A fault that it stages lasts
// until the script ends it. w.unit is the election timeout.

package main

import (
	"slices"
	"time"

	"raftref/goroutines/protocol"
	"raftref/goroutines/steering"
)

// openEnded is the length of a fault that its script ends, in election timeouts.
const openEnded = 60

// perform runs a script without the planner's own aims, and then ends the faults that it has left.
func (p *planner) perform(script func(*planner)) {
	holdNotes()
	defer releaseNotes()
	p.isScripted = true
	script(p)
	p.end(p.staged...)
	p.isScripted, p.staged = false, nil
}

// stage adds an item to the schedule. Unlike inject, it needs no phase with faults.
func (p *planner) stage(it item) *item {
	it.At = now() + justAfter
	p.w.schedule(&it)
	return &it
}

// begin stages a fault that lasts until end.
func (p *planner) begin(kind string, servers ...*server) *item {
	it := p.stage(item{Kind: kind, Servers: ids(servers...), Lasts: openEnded * p.w.unit})
	p.staged = append(p.staged, it)
	return it
}

// separate cuts a group off from all other servers.
func (p *planner) separate(group ...*server) *item { return p.begin(partition, group...) }

// holdUp delays the packets from one server to some others, also those that are already on their way.
func (p *planner) holdUp(from *server, to ...*server) *item {
	return p.begin(hold, slices.Concat([]*server{from}, to)...)
}

// holdAll is holdUp for each of several senders.
func (p *planner) holdAll(from []*server, to ...*server) (held []*item) {
	for _, s := range from {
		held = append(held, p.holdUp(s, to...))
	}
	return held
}

// end ends faults, after those that were staged before have begun.
func (p *planner) end(faults ...*item) {
	p.w.runFor(2 * justAfter)
	for _, it := range faults {
		if it != nil {
			p.w.shorten(it)
		}
	}
	p.w.runFor(2 * justAfter)
}

// dropQueued resets connections, which would otherwise deliver what they have missed.
func (p *planner) dropQueued(from *server, to ...*server) {
	for _, s := range to {
		if p.w.allows(protocol.Resets) {
			p.stage(item{Kind: reset, Servers: ids(from, s)})
		}
	}
}

// until lets time pass up to the instant at which a condition holds, and reports whether it has come.
func (p *planner) until(patience time.Duration, holds func() bool) bool {
	defer func() { p.awaited = nil }()
	p.awaited = holds
	for end := now() + patience; !holds(); steering.Flush() {
		if now() >= end {
			return false
		}
		p.w.runFor(min(p.w.unit/20, end-now()))
	}
	return true
}

// untilAll is until for a condition that each of some servers must meet.
func (p *planner) untilAll(patience time.Duration, servers []*server, holds func(*server) bool) bool {
	return p.until(patience, func() bool {
		return !slices.ContainsFunc(servers, func(s *server) bool { return !holds(s) })
	})
}

// untilOne is until for a condition that one of some servers must meet. It returns that server, or nil.
func (p *planner) untilOne(patience time.Duration, servers []*server, holds func(*server) bool) *server {
	if p.until(patience, func() bool { return slices.ContainsFunc(servers, holds) }) {
		return servers[slices.IndexFunc(servers, holds)]
	}
	return nil
}

// forEachWhen acts on each of some servers at the instant at which it meets a condition. It reports whether
// all have done so.
func (p *planner) forEachWhen(patience time.Duration, servers []*server, holds func(*server) bool, act func(*server)) bool {
	for len(servers) > 0 {
		s := p.untilOne(patience, servers, holds)
		if s == nil {
			return false
		}
		act(s)
		servers = without(servers, s)
	}
	return true
}

// count returns the number of servers that meet a condition.
func count(servers []*server, holds func(*server) bool) (number int) {
	for _, s := range servers {
		if holds(s) {
			number++
		}
	}
	return number
}

// noCrash is the kind of a crash that does not take place.
const noCrash = ""

// hardCrash returns the kind of the harshest crash that the Raft claims to survive.
func (p *planner) hardCrash() string {
	if !p.w.mayRestart() {
		return noCrash
	}
	return ifElse(p.w.allows(protocol.PowerLosses), power, kill)
}

// anyCrash draws the kind of a crash.
func (p *planner) anyCrash() string {
	return ifElse(p.w.mayRestart() && p.Chance(0.3), kill, p.hardCrash())
}

// restart crashes servers, and waits until they run again.
func (p *planner) restart(kind string, servers ...*server) bool {
	if kind == noCrash {
		return true
	}
	for _, s := range servers {
		p.stage(item{Kind: kind, Servers: ids(s)})
	}
	p.w.runFor(2 * justAfter)
	return p.awaitStarts(servers)
}

// awaitStarts waits until some servers run.
func (p *planner) awaitStarts(servers []*server) bool {
	return p.needs(p.untilAll(10*p.w.unit, servers, (*server).isReady), "a server has not started within ten election timeouts")
}

// offer gives a server a new write, and follows that. It returns nil if no client could make it.
func (p *planner) offer(s *server) *trackedWrite { return p.offerAt(s, p.key(p.written)) }

func (p *planner) offerAt(s *server, key string) *trackedWrite {
	before := p.written
	if p.writeAt(s, atOnce, key); p.written == before {
		return nil
	}
	return p.tracked[len(p.tracked)-1]
}

// isCommitted reports whether the run shows the commit of a write, by the best evidence that it has.
func (p *planner) isCommitted(write *trackedWrite) bool {
	switch w := p.w; {
	case write == nil || write.answer == nil || write.answer.HasFailed:
		return false
	case w.has[protocol.Write]:
		return true
	case w.showsApplied:
		return p.wasApplied[write.value]
	}
	holders := p.w.those(func(s *server) bool { return p.holds(s, write) })
	return 2*len(holders) > len(p.members()) && (p.commits > write.commits || !p.w.showsCommit)
}

// awaitCommit waits up to the first sign of a write's commit.
func (p *planner) awaitCommit(write *trackedWrite, patience time.Duration) bool {
	p.until(patience, func() bool { return p.isCommitted(write) || hasFailed(write) })
	return p.needs(p.isCommitted(write), "a write was not committed in time")
}

func hasFailed(write *trackedWrite) bool {
	return write == nil || write.answer != nil && write.answer.HasFailed
}

// commitAmong lets a group elect a leader if need be, and returns at the first sign that it has committed
// a write. That leader is then p.leader. The result is nil if the group commits nothing.
func (p *planner) commitAmong(group []*server) *trackedWrite {
	w, likely := p.w, p.leader
	var writes []*trackedWrite
	committed := func() int { return slices.IndexFunc(writes, p.isCommitted) }
	for end := now() + 8*w.unit; now() < end; {
		targets := group
		if slices.Contains(group, likely) {
			targets = []*server{likely}
		}
		for _, s := range targets {
			writes = append(writes, p.offer(s))
		}
		latest := writes[len(writes)-len(targets):]
		p.until(w.unit/3, func() bool {
			return committed() >= 0 || !slices.ContainsFunc(latest, func(it *trackedWrite) bool { return !hasFailed(it) })
		})
		// The others have not been asked yet, and one of them may lead already.
		if likely = nil; committed() < 0 && len(targets) == len(group) {
			since := p.tick
			likely = p.untilOne(w.unit/2, group, func(s *server) bool { return committed() >= 0 || p.hasWon(s, since) })
			if likely != nil && committed() < 0 {
				p.awaitVotes(likely)
			}
		}
		if index := committed(); index >= 0 {
			p.setLeader(p.leaderOf(writes[index]))
			return writes[index]
		}
	}
	p.miss(ifElse(len(group) < len(p.members()), "a majority has committed nothing without the other servers", "the cluster has committed nothing") +
		" within eight election timeouts")
	return nil
}

// commit is commitAmong for all members.
func (p *planner) commit() *trackedWrite { return p.commitAmong(p.members()) }

// settle commits a write, and lets all members hear of that.
func (p *planner) settle() bool {
	write := p.commit()
	if write != nil {
		p.untilAll(p.w.unit, p.followers(), func(s *server) bool { return p.holds(s, write) })
		p.w.runFor(p.w.unit / 3)
	}
	return write != nil
}

// awaitUpToDate writes until a server stores the latest entry. The earlier ones may come in a snapshot.
func (p *planner) awaitUpToDate(s *server) bool {
	for range 4 {
		if write := p.commit(); write != nil && p.until(p.w.unit, func() bool { return p.holds(s, write) }) && p.isUpToDate(s) {
			return true
		}
	}
	p.miss("the server that was behind was not seen to catch up")
	return false
}

// awaitReply waits until a server has stored something since some time, and then sent another a packet.
func (p *planner) awaitReply(s, to *server, since tick) bool {
	return p.until(p.w.unit, func() bool {
		stored := p.of(s).stored.tick
		return stored > since && p.link(s, to).sent > stored
	})
}

// votersOf returns the members that have followed a server since some time.
func (p *planner) votersOf(s *server, since tick) []*server {
	return slices.DeleteFunc(p.members(), func(voter *server) bool { return p.link(s, voter).followed <= since })
}

// hasWon reports whether a majority has stored its votes for the latest candidacy of a server.
func (p *planner) hasWon(s *server, since tick) bool {
	stood := p.of(s).initiative.tick
	return stood > since && 2*(1+len(p.votersOf(s, stood))) > len(p.members())
}

// awaitWinner returns the next of some servers that wins an election, before it has heard of that, or nil.
func (p *planner) awaitWinner(patience time.Duration, candidates ...*server) *server {
	since := p.tick
	winner := p.untilOne(patience, candidates, func(s *server) bool { return p.hasWon(s, since) })
	p.needs(winner != nil, "the server that was to lead was not seen to win an election")
	return winner
}

// awaitVotes waits until a winner has got the replies of its voters.
func (p *planner) awaitVotes(s *server) bool {
	voters := p.votersOf(s, p.of(s).initiative.tick)
	haveReplied := p.untilAll(p.w.unit/4, voters, func(voter *server) bool {
		return p.link(voter, s).heard > p.link(s, voter).followed
	})
	p.letArrive()
	return p.needs(haveReplied, "the votes were not seen to reach their candidate")
}

// letArrive gives a server the moment that it needs to take all of a packet that has just arrived.
func (p *planner) letArrive() { p.w.runFor(100 * time.Microsecond) }

// readEach asks each of some servers for the keys of some writes.
func (p *planner) readEach(servers []*server, writes ...*trackedWrite) {
	for _, s := range servers {
		for _, write := range writes {
			if write != nil {
				p.call(s, atOnce, item{Kind: protocol.Read, Key: write.key})
			}
		}
	}
}

// awaitAnswers waits until the clients of a server have their answers, or for a while.
func (p *planner) awaitAnswers(s *server) {
	p.w.runFor(2 * justAfter)
	p.until(p.w.unit/3, func() bool { return !s.isUp() || p.w.openCalls(s) == 0 })
}

// elect makes a server the leader. A write reaches it, but not those whose votes it will need, so it is
// the only one among them that can win.
func (p *planner) elect(s *server) bool {
	if p.commit() == nil || p.leader == s || len(p.members()) < 3 || !s.isMember() || !p.leader.isMember() {
		return p.leader == s
	}
	holders, rest := p.split(nil, p.leader, s)
	behind := p.separate(rest...)
	if p.commitAmong(holders) == nil {
		p.end(behind)
		return false
	}
	gone := p.separate(without(holders, s)...)
	p.end(behind)
	p.commitAmong(append(rest, s))
	p.end(gone)
	return p.leader == s
}

// audit ends all faults, and reads some keys at the leader and then at a server, which has to lead for
// that. It stays the leader, so the end of the run reads all acknowledged writes from its state machine.
func (p *planner) audit(s *server, keys ...string) {
	p.end(p.staged...)
	// With Local, the end of the run compares all state machines.
	if p.w.has[protocol.Local] || !p.w.has[protocol.Read] {
		p.commit()
		return
	}
	read := func() {
		for _, key := range keys {
			p.call(p.leader, atOnce, item{Kind: protocol.Read, Key: key})
		}
		p.awaitAnswers(p.leader)
	}
	if len(keys) > 0 && p.commit() != nil {
		read()
	}
	if p.elect(s) {
		read()
	}
}
