package main

import (
	"slices"
	"time"

	"raftref/goroutines/protocol"
	"raftref/goroutines/scheduler"
	"raftref/goroutines/steering"
)

const (
	// mostCalls limits the clients' calls of a run, and mostOpenCalls those that wait at one server.
	mostCalls     = 600
	mostOpenCalls = 8
	// mostCrashes and mostResets hold for a phase. Further ones cost much, and keep a cluster from working.
	mostCrashes, mostResets = 4, 4
)

// features selects the faults of a run. Most runs lack several, since a fault may keep the cluster
// from the state in which another does harm.
type features struct {
	phases, keys int

	hasKills, hasPowerLosses, hasResets, hasCuts, hasFreezes bool
	hasDelays, hasPauses, hasSlowDisks, hasSlowApply         bool
	hasChanges, hasCalls, hasDeletes, hasComparisons         bool
	hasJumps, hasDrift, hasDeadConnections                   bool
	// hasDeadlines lets some clients give up while their commands are in flight.
	hasDeadlines bool
	// largest is the size of the largest command, or 0 if none is padded.
	largest int
	// isScripted replaces all random faults by a scene or a control.
	isScripted bool
	// beginsEarly lets the faults begin before the first commit.
	beginsEarly bool
	// isStormy replaces the phases by one that only deposes leader after leader.
	isStormy bool
	// hasComeback replaces them by the return of a deposed leader.
	hasComeback bool
	// longLog, unless 0, is the number of writes that come before a single phase.
	longLog int
	// hasDiskFaults adds the adapter's disk faults, in scenes that replace all phases but one.
	hasDiskFaults bool
}

func (w *world) drawFeatures() features {
	d := w.kindDice("features")
	if w.scene != nil || control() != "" && control() != oldAnswer {
		return features{keys: everyKey, isScripted: true}
	}
	if steering.Number("CALM") != 0 {
		return features{keys: 2, hasDeletes: true, hasComparisons: true}
	}
	mayRestart := w.Without&protocol.Restarts == 0
	return features{
		phases:         int(d.Pick(2, 2, 3)),
		keys:           int(d.Pick(2, 4, 8, everyKey)),
		hasKills:       d.Chance(0.55) && mayRestart,
		hasPowerLosses: d.Chance(0.45) && mayRestart && w.Without&protocol.PowerLosses == 0,
		hasResets:      d.Chance(0.5) && w.Without&protocol.Resets == 0,
		hasCuts:        d.Chance(0.4),
		hasFreezes:     d.Chance(0.25) && w.Without&protocol.LongPauses == 0,
		hasDelays:      d.Chance(0.6),
		hasPauses:      d.Chance(0.5),
		hasSlowDisks:   d.Chance(0.3),
		hasSlowApply:   d.Chance(0.3),
		hasChanges:     d.Chance(0.6),
		hasCalls:       d.Chance(0.8),
		isStormy:       d.Chance(0.2),
		beginsEarly:    d.Chance(0.2),
		// Only with five servers can a leader have a follower, and still be in the minority.
		hasComeback:   d.Chance(0.05) || len(w.Members) >= 5 && d.Chance(0.3),
		longLog:       w.drawLoad(),
		hasDiskFaults: (w.DiskFaults != 0 || w.DurableMachine) && d.Chance(0.6),

		hasDeletes:         d.Chance(0.5),
		hasComparisons:     d.Chance(0.4),
		hasJumps:           d.Chance(0.3) && w.mayJump(),
		hasDrift:           d.Chance(0.6) && w.ClockDrift > 0,
		hasDeadConnections: d.Chance(0.15) && w.maySwallow(),
		hasDeadlines:       d.Chance(0.2),
		largest:            w.drawLargest(),
	}
}

func (w *world) maySwallow() bool { return w.Without&(protocol.Resets|protocol.DeadConnections) == 0 }

// A planner chooses the items of a run. It is the steering.Cluster of its nemesis, which chooses the
// faults that all of raft-ref's programs for Go inject; the planner adds those of processes and TCP.
type planner struct {
	w *world
	*steering.Nemesis
	features
	aims
	diskAims
	sightings
	// reads is the share of reads among the clients' calls in this phase.
	reads           float64
	calls, written  int
	loaded          int // the values that its loads have taken
	padded          int // the bytes of its large commands
	crashes, resets int // in this phase
}

// plan runs the phase with faults.
func (w *world) plan() {
	p := &planner{w: w, features: w.drawFeatures(), aims: newAims(), sightings: newSightings(w.servers[0]), reads: 0.3}
	p.Nemesis = steering.NewNemesis(p, len(w.servers), w.unit)
	w.planner = p
	isStarting := func(s *server) bool { return s.isMember() && !s.isReady() }
	if !w.await(w.patience(), func() bool { return len(w.those(isStarting)) == 0 }) || (!p.beginsEarly || p.hasComeback || p.longLog > 0 || w.seed&isUpgrade != 0) && !p.warmUp() {
		w.wasTooSlow = true
		return
	}
	if w.seed&isUpgrade != 0 {
		p.rollUpgrade()
	}
	p.skewClocks()
	switch {
	case control() == longValue:
		if w.mayPad() {
			p.writeLarge(p.leader, longValueSize)
		}
		w.runFor(w.unit)
	case control() == retry:
		p.loseReplies()
	case control() == amnesia:
		p.forgetAll()
	case p.isScripted:
		p.settle()
		w.scene.play(p)
	case p.phases == 0:
		p.serve(3*w.unit, 0.3, 0, 0)
	case p.hasComeback && len(w.Members) >= 3:
		p.comeBack()
	case p.longLog > 0:
		p.isStormy = false
		p.aimAtWindows()
		p.lengthenLog(p.longLog)
		if p.beginDiskFaults() {
			p.failAmidWrites()
		}
		p.phase()
	case p.isStormy:
		p.storm()
	case p.beginDiskFaults():
		p.open()
		p.failDisks()
		p.phase()
	default:
		p.open()
		for range p.phases {
			p.phase()
		}
	}
	p.endWithDiskFault()
}

// warmUp offers commands until one is committed, since a Raft may take long to begin. It reports
// whether faults are worth injecting.
func (p *planner) warmUp() bool {
	w, pause := p.w, p.w.unit/2
	// Without these parts, a commit shows only when the planner asks for it.
	seesCommits := func() bool { return w.has[protocol.Write] || w.has[protocol.Applied] || w.showsCommit }
	isWorking := func() bool { return w.hasCommitted || !seesCommits() && len(p.lastPacket) > 0 && now() > 3*w.unit }
	for end := now() + w.patience(); now() < end; pause = pause * 5 / 4 {
		if w.await(pause, isWorking) {
			return true
		}
		targets := p.clientTargets(len(w.servers))
		if pause > 2*w.unit { // the reported roles may be outdated
			targets = w.those((*server).isMember)
		}
		for _, s := range targets {
			p.write(s, 0)
		}
	}
	return !seesCommits()
}

// phase runs the cluster for four to nine election timeouts, with newly drawn rates of faults and calls.
func (p *planner) phase() {
	lasts := p.units(4, 9)
	p.crashes, p.resets = 0, 0
	p.drawAims()
	p.SetLeader(p.index(p.leader))
	rates := p.BeginPhase()
	p.loss = rates.Loss
	p.drawWeather(rates, lasts)
	p.reads = p.Pick(0, 0.3, 0.6)
	// Without commands, a new leader has only entries of earlier terms to commit.
	p.serve(lasts, p.Pick(0, 0.15, 0.4, 1), p.Pick(0, 0.3, 1), p.Pick(0, 0.3, 0.8))
}

// storm has no clients but those that are aimed, so that the logs differ only in their last entries.
func (p *planner) storm() {
	p.atElection = 1
	p.afterElection(p.leader)
	for range 5 {
		p.crashes = 0
		before := p.leader
		p.serve(p.units(3, 5), 0, 0, 0)
		if p.leader == before {
			p.afterElection(p.leader)
		}
	}
}

func (p *planner) drawWeather(rates steering.MessageFaults, lasts time.Duration) {
	// A late packet holds up all that follow it on its connection, so fewer are late than of messages.
	rates.Loss, rates.LateRequest, rates.LateReply = 0, rates.LateRequest/5, rates.LateReply/5
	if p.hasDelays && rates != (steering.MessageFaults{}) {
		p.inject(0, item{Kind: delays, Lasts: lasts, Delays: &rates})
	}
	if p.hasPauses && p.Chance(0.7) {
		sleep, longest := p.Pick(0.005, 0.02, 0.1), p.units(0.01, p.Pick(0.03, 0.1, 0.5))
		if p.Chance(0.3) { // a few goroutines miss whole elections
			sleep, longest = 0.01, p.units(3, 10)
		}
		if p.w.Without&protocol.LongPauses != 0 {
			longest = min(longest, p.w.unit/50)
		}
		p.inject(0, item{Kind: pauses, Lasts: lasts, Pauses: &scheduler.Pauses{
			Shuffle: p.Pick(0.2, 1), Yield: p.Pick(0, 0.1, 0.5), Sleep: sleep, Longest: longest,
		}})
	}
	if p.hasSlowDisks && p.w.storesState() && p.Chance(0.6) {
		p.inject(0, item{Kind: slowDisk, Lasts: lasts, Latency: p.units(0.01, p.Pick(0.05, 0.3))})
	}
	if p.hasSlowApply && p.w.has[protocol.Applied] && p.Chance(0.6) {
		p.inject(0, item{Kind: slowApply, Lasts: lasts, Latency: p.units(0.05, p.Pick(0.3, 2))})
	}
}

// serve lets time pass. Clients call about every gap election timeouts, or never. The rates are those
// of the operator's calls and of further faults, for each election timeout.
func (p *planner) serve(lasts time.Duration, gap, callRate, faultRate float64) {
	const step = 0.15 // the mean, in election timeouts
	for end := now() + lasts; now() < end; steering.Flush() {
		if gap > 0 && now() >= p.quietUntil && p.Chance(step/gap) {
			p.Propose(int(p.Pick(1, 1, 1, 2, 4)))
		}
		if p.hasCalls && p.Chance(step*(0.2+callRate)) {
			p.callOperator()
		}
		if p.hasChanges && p.Chance(step*p.changeRate()) {
			p.changeMembers()
		}
		if p.Chance(step * faultRate) {
			p.injectAnyFault()
		}
		if p.atDisk > 0 && p.Chance(step*faultRate/2) {
			p.injectError(p.mostlyLeader(), anyError, p.Intn(4), p.units(0.5, 3))
		}
		p.w.runFor(min(p.units(0, 2*step), end-now()))
	}
}

func (p *planner) injectAnyFault() {
	s := p.anyServer()
	if p.Chance(0.5) {
		s = p.leader
	}
	other := p.anyOf(p.w.those(func(other *server) bool { return other != s }))
	switch choice := p.Intn(7); {
	case choice == 0 && p.hasCuts && other != nil:
		targets := ids(other)
		if p.Chance(0.4) {
			targets = ids(p.w.those(func(other *server) bool { return other != s })...)
		}
		isMutual := len(targets) == 1 && p.Chance(0.6)
		if len(targets) == 1 && p.Chance(0.5) {
			s, targets = other, ids(s)
		}
		p.inject(0, item{Kind: cut, Servers: append(ids(s), targets...), IsMutual: isMutual, Lasts: p.units(0.5, 5)})
	case choice == 1 && other != nil:
		p.reset(s, other, 0)
	case choice == 2 && p.hasFreezes:
		p.freeze(s)
	case choice == 3:
		p.crash(s, 0, p.units(0, p.Pick(0.2, 4)))
	case choice == 4 && other != nil:
		p.promote(other)
	case choice == 5 && p.hasJumps:
		p.jump(s, 0, p.Pick(-1, 1))
	case choice == 6 && p.hasDeadConnections:
		p.inject(0, item{Kind: deadConnections, Servers: ids(s)})
	}
}

func (p *planner) reset(a, b *server, delay time.Duration) {
	if p.hasResets && p.resets < mostResets {
		p.resets++
		p.inject(delay, item{Kind: reset, Servers: ids(a, b)})
	}
}

// freeze stops a process, whose clients are waiting when it goes on.
func (p *planner) freeze(s *server) {
	lasts := p.units(0.5, 4)
	p.inject(0, item{Kind: freeze, Servers: ids(s), Lasts: lasts})
	p.w.after(lasts*19/20, func() { p.read(s, 0) })
}

// inject adds an item to the schedule. It comes after all that happens at this instant, as in a replay.
func (p *planner) inject(delay time.Duration, it item) *item {
	it.At = now() + delay + 1
	if _, isCall := callTexts[it.Kind]; p.phases > 0 || isCall || it.Kind == load { // some aims need no phase
		p.w.schedule(&it)
	}
	return &it
}

// crash crashes a server after a delay, and reports whether this run has crashes.
func (p *planner) crash(s *server, delay, downtime time.Duration) bool {
	if !p.hasKills && !p.hasPowerLosses || !p.w.storesState() {
		return false
	}
	kind := kill
	if p.hasPowerLosses && (!p.hasKills || p.Chance(0.7)) {
		kind = power
	}
	if s.isUp() && p.crashes < max(mostCrashes, len(p.w.servers)) {
		p.crashes++
		p.inject(delay, item{Kind: kind, Servers: ids(s), Lasts: downtime})
	}
	return true
}

func (p *planner) units(least, most float64) time.Duration { return p.Units(p.w.unit, least, most) }
func (p *planner) index(s *server) int                     { return s.id - p.w.servers[0].id }
func (p *planner) anyServer() *server                      { return p.anyOf(p.w.servers) }

// anyOf returns a random one of the servers, or nil if there is none.
func (p *planner) anyOf(servers []*server) *server {
	if len(servers) == 0 {
		return nil
	}
	return servers[p.Intn(len(servers))]
}

func (p *planner) IsUp(index int) bool { return p.w.servers[index].isUp() }

func (p *planner) Restart(index int, downtime time.Duration) {
	// A run without crashes gets an outage of the same length.
	if s := p.w.servers[index]; !p.crash(s, 0, downtime) && downtime > p.w.unit {
		p.Isolate([]int{index}, downtime)
	}
}

func (p *planner) Isolate(indexes []int, lasts time.Duration) {
	var servers []*server
	for _, index := range indexes {
		servers = append(servers, p.w.servers[index])
	}
	if len(servers) > 0 && len(servers) < len(p.w.servers) {
		p.inject(0, item{Kind: partition, Servers: ids(servers...), Lasts: lasts})
		if p.hasJumps && slices.Contains(servers, p.leader) && p.Chance(0.5) { // which may prolong its lease
			p.jump(p.leader, 0, -1)
		}
	}
}
