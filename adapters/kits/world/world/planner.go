// This file chooses what happens in a random run: which faults hit the cluster, when, and how often
// clients call. plan waits for the first commit, and then runs a few phases, each with newly drawn
// rates. Other files add methods to the planner; main.go lists them.
//
// The planner never acts on the cluster itself. It adds items, each a fault or a client's call, to the
// run's schedule (inject), and lets virtual time pass. So the schedule alone repeats the run.
// Durations are mostly in election timeouts, and a nemesis is a source of random faults, as in Jepsen.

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

	// These are delays of an item. One that comes justAfter follows all that come atOnce.
	atOnce, justAfter time.Duration = 0, time.Nanosecond
	noDowntime        time.Duration = 0
)

// A planner chooses the items of a run. It is the steering.Cluster of its nemesis, which chooses the
// faults that all of raft-ref's programs for Go inject; the planner adds those of processes and TCP.
type planner struct {
	w *world
	*steering.Nemesis
	features
	aims
	diskAims
	sightings
	signs
	// isScripted is set while a script runs, and staged has the faults that it must end; see scripts.go.
	isScripted bool
	staged     []*item
	// reads is the share of reads among the clients' calls in this phase.
	reads           float64
	calls, written  int
	loaded          int // the values that its loads have taken
	padded          int // the bytes of its large commands
	crashes, resets int // in this phase
}

// plan runs the phase with faults.
func (w *world) plan() {
	p := &planner{w: w, features: w.drawFeatures(), aims: newAims(), sightings: newSightings(w.servers[0]), signs: newSigns(), reads: 0.3}
	p.Nemesis = steering.NewNemesis(p, len(w.servers), w.unit)
	w.planner = p
	p.findLeader()
	isStarting := func(s *server) bool { return s.isMember() && !s.isReady() }
	haveAllStarted := func() bool { return len(w.those(isStarting)) == 0 }
	// Faults may come before the first commit only if no plan of the run needs a working cluster.
	needsCommit := !p.beginsEarly || w.scene != nil || p.hasComeback || p.longLog > 0 || w.seed&isUpgrade != 0 || w.HasSetUp
	if !w.await(w.patience(), haveAllStarted) || needsCommit && !p.warmUp() {
		w.wasTooSlow = true
		return
	}
	if w.seed&isUpgrade != 0 {
		p.rollUpgrade()
	}
	p.skewClocks()
	// A control (controls.go) or a scene (scenes.go) is a script. The other cases are the kinds of
	// random runs, as features.go has drawn them. Without phases, a run has only clients.
	switch {
	case control() == longValue:
		if w.mayPad() {
			p.writeLarge(p.leader, longValueSize)
		}
		w.runFor(w.unit)
	case control() == retry:
		p.play(sceneNamed(lostReplyScene), bothLoseReplies)
	case control() == readBack:
		p.perform((*planner).readFilesBack)
		w.finish()
	case control() == amnesia:
		p.perform((*planner).forgetAll)
	case control() == secondVote:
		p.perform((*planner).forgetVote)
	case w.scene != nil:
		p.playScene(w.scene)
		return
	case p.phases == 0:
		p.serve(3*w.unit, workload{clientGap: 0.3})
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
	// If no commit can show, packets and three election timeouts (w.unit) must do.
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
			p.write(s, atOnce)
		}
	}
	return !seesCommits()
}

// awaitCalm waits until the faults so far have ended, and a leader has committed a write.
func (p *planner) awaitCalm() bool {
	w := p.w
	isDown := func(s *server) bool { return s.isMember() && !s.isLost && !s.isReady() }
	w.await(4*w.unit, func() bool { return len(w.barriers) == 0 && len(w.those(isDown)) == 0 })
	for attempts, before := 0, p.commits; attempts < 8 && p.commits == before; attempts++ {
		for _, s := range p.clientTargets(len(w.servers)) {
			p.write(s, atOnce)
		}
		w.await(w.unit/2, func() bool { return p.commits > before })
	}
	return p.leader.isReady()
}

// phase runs the cluster for four to nine election timeouts, with newly drawn rates of faults and calls.
func (p *planner) phase() {
	lasts := p.timeoutsBetween(4, 9)
	p.crashes, p.resets = 0, 0
	p.drawAims()
	p.SetLeader(p.index(p.leader))
	rates := p.BeginPhase()
	p.loss = rates.Loss
	p.drawWeather(rates, lasts)
	p.reads = p.Pick(0, 0.3, 0.6)
	// Without commands, a new leader has only entries of earlier terms to commit.
	p.serve(lasts, workload{clientGap: p.Pick(0, 0.15, 0.4, 1), operatorRate: p.Pick(0, 0.3, 1), faultRate: p.Pick(0, 0.3, 0.8)})
}

// storm has no clients but those that are aimed, so that the logs differ only in their last entries.
func (p *planner) storm() {
	p.atElection = 1
	p.afterElection(p.leader)
	for range 5 {
		p.crashes = 0
		before := p.leader
		p.serve(p.timeoutsBetween(3, 5), noClients)
		if p.leader == before {
			p.afterElection(p.leader)
		}
	}
}

func (p *planner) drawWeather(rates steering.MessageFaults, lasts time.Duration) {
	// A late packet holds up all that follow it on its connection, so fewer are late than of messages.
	rates.Loss, rates.LateRequest, rates.LateReply = 0, rates.LateRequest/5, rates.LateReply/5
	if p.hasDelays && rates != (steering.MessageFaults{}) {
		p.inject(atOnce, item{Kind: delays, Lasts: lasts, Delays: &rates})
	}
	// At a point where a goroutine can be preempted, it sleeps with the chance sleep, for up to
	// longest.
	if p.hasPauses && p.Chance(0.7) {
		sleep, longest := p.Pick(0.005, 0.02, 0.1), p.timeoutsBetween(0.01, p.Pick(0.03, 0.1, 0.5))
		if p.Chance(0.3) { // a few goroutines miss whole elections
			sleep, longest = 0.01, p.timeoutsBetween(3, 10)
		}
		if !p.w.allows(protocol.LongPauses) {
			longest = min(longest, p.w.unit/50)
		}
		p.inject(atOnce, item{Kind: pauses, Lasts: lasts, Pauses: &scheduler.Pauses{
			Shuffle: p.Pick(0.2, 1), Yield: p.Pick(0, 0.1, 0.5), Sleep: sleep, Longest: longest,
		}})
	}
	if p.hasSlowDisks && p.w.storesState() && p.Chance(0.6) {
		p.inject(atOnce, item{Kind: slowDisk, Lasts: lasts, Latency: p.timeoutsBetween(0.01, p.Pick(0.05, 0.3))})
	}
	if p.hasSlowApply && p.w.has[protocol.Applied] && p.Chance(0.6) {
		p.inject(atOnce, item{Kind: slowApply, Lasts: lasts, Latency: p.timeoutsBetween(0.05, p.Pick(0.3, 2))})
	}
}

// A workload says how often calls and faults come, in election timeouts.
type workload struct {
	clientGap    float64 // the mean time between the clients' calls, or 0 if they make none
	operatorRate float64 // the operator's calls, beyond the few that any workload has
	faultRate    float64 // the faults that are not aimed
}

var noClients = workload{}

// serve lets time pass under a workload.
func (p *planner) serve(lasts time.Duration, work workload) {
	const step = 0.15 // the mean, in election timeouts
	for end := now() + lasts; now() < end; steering.Flush() {
		if work.clientGap > 0 && now() >= p.quietUntil && p.Chance(step/work.clientGap) {
			p.Propose(int(p.Pick(1, 1, 1, 2, 4)))
		}
		// A script relies on its members, and on the leader that it has brought about.
		if p.hasCalls && !p.isScripted && p.Chance(step*(0.2+work.operatorRate)) {
			p.callOperator()
		}
		if p.hasChanges && !p.isScripted && p.Chance(step*p.changeRate()) {
			p.changeMembers()
		}
		if p.Chance(step * work.faultRate) {
			p.injectAnyFault()
		}
		if p.atDisk > 0 && p.Chance(step*work.faultRate/2) {
			p.injectError(p.mostlyLeader(), anyError, p.Intn(4), p.timeoutsBetween(0.5, 3))
		}
		p.w.runFor(min(p.timeoutsBetween(0, 2*step), end-now()))
	}
}

func (p *planner) injectAnyFault() {
	s := p.anyServer()
	if p.Chance(0.5) {
		s = p.leader
	}
	other := p.anyOf(p.w.those(func(other *server) bool { return other != s }))
	switch choice := p.Intn(7); {
	// The cut is from s to one server or to all. One to a single server may be mutual, or reversed.
	case choice == 0 && p.hasCuts && other != nil:
		targets := ids(other)
		if p.Chance(0.4) {
			targets = ids(p.w.those(func(other *server) bool { return other != s })...)
		}
		isMutual := len(targets) == 1 && p.Chance(0.6)
		if len(targets) == 1 && p.Chance(0.5) {
			s, targets = other, ids(s)
		}
		p.inject(atOnce, item{Kind: cut, Servers: append(ids(s), targets...), IsMutual: isMutual, Lasts: p.timeoutsBetween(0.5, 5)})
	case choice == 1 && other != nil:
		p.reset(s, other, atOnce)
	case choice == 2 && p.hasFreezes:
		p.freeze(s)
	case choice == 3:
		p.crash(s, atOnce, p.timeoutsBetween(0, p.Pick(0.2, 4)))
	case choice == 4 && other != nil:
		p.promote(other)
	case choice == 5 && p.hasJumps:
		p.jump(s, p.anyDirection())
	case choice == 6 && p.hasDeadConnections:
		p.inject(atOnce, item{Kind: deadConnections, Servers: ids(s)})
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
	lasts := p.timeoutsBetween(0.5, 4)
	p.inject(atOnce, item{Kind: freeze, Servers: ids(s), Lasts: lasts})
	p.w.after(lasts*19/20, func() { p.read(s, atOnce) })
}

// inject adds an item to the schedule. It comes after all that happens at this instant, as in a replay.
func (p *planner) inject(delay time.Duration, it item) *item {
	it.At = now() + delay + justAfter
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
	losesPower := p.hasPowerLosses && (!p.hasKills || p.Chance(0.7))
	if s.isUp() && p.crashes < max(mostCrashes, len(p.w.servers)) {
		p.crashes++
		p.inject(delay, item{Kind: ifElse(losesPower, power, kill), Servers: ids(s), Lasts: downtime})
	}
	return true
}

func (p *planner) crashAndRestart(s *server) bool { return p.crash(s, atOnce, noDowntime) }

// timeoutsBetween draws a duration, whose bounds are in election timeouts.
func (p *planner) timeoutsBetween(least, most float64) time.Duration {
	return p.Units(p.w.unit, least, most)
}

func (p *planner) index(s *server) int { return s.id - p.w.servers[0].id }
func (p *planner) anyServer() *server  { return p.anyOf(p.w.servers) }

func (p *planner) members() []*server { return p.w.those((*server).isMember) }

func (p *planner) followers() []*server {
	return p.w.those(func(s *server) bool { return s.isMember() && s != p.leader })
}

func without(servers []*server, excluded ...*server) []*server {
	return slices.DeleteFunc(slices.Clone(servers), func(s *server) bool { return slices.Contains(excluded, s) })
}

// anyOf returns a random one of the servers, or nil if there is none.
func (p *planner) anyOf(servers []*server) *server {
	if len(servers) == 0 {
		return nil
	}
	return servers[p.Intn(len(servers))]
}

// drawFrom moves count random servers out of a list, which it reuses for the rest.
func (p *planner) drawFrom(servers []*server, count int) (drawn, rest []*server) {
	for range min(count, len(servers)) {
		index := p.Intn(len(servers))
		drawn, servers = append(drawn, servers[index]), slices.Delete(servers, index, index+1)
	}
	return drawn, servers
}

// IsUp, Restart and Isolate serve the nemesis, which knows servers by their indexes.
func (p *planner) IsUp(index int) bool { return p.w.servers[index].isUp() }

func (p *planner) Restart(index int, downtime time.Duration) {
	// A run without crashes gets an outage of the same length.
	if s := p.w.servers[index]; !p.crash(s, atOnce, downtime) && downtime > p.w.unit {
		p.Isolate([]int{index}, downtime)
	}
}

func (p *planner) Isolate(indexes []int, lasts time.Duration) {
	var servers []*server
	for _, index := range indexes {
		servers = append(servers, p.w.servers[index])
	}
	if len(servers) > 0 && len(servers) < len(p.w.servers) {
		p.inject(atOnce, item{Kind: partition, Servers: ids(servers...), Lasts: lasts})
		if p.hasJumps && slices.Contains(servers, p.leader) && p.Chance(0.5) { // which may prolong its lease
			p.jump(p.leader, back)
		}
	}
}
