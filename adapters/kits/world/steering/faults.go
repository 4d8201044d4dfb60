// This file simulates a faulty network for testing a Raft implementation that runs on goroutines.
// It delays, loses and duplicates messages, partitions servers, and restarts them. A run has
// several phases, each with its own random rates of faults. Some faults are aimed at the moment
// just after a vote or an acknowledgement, when a server that has not stored its state is exposed.

package steering

import "time"

// faults holds the probabilities of faults during one phase of a run.
type faults struct {
	loss, lateRequest, lateReply, lateVote, duplicate float64
	// These are the probabilities of a fault right after a reply; see injectAfterReply.
	afterGrant, afterAck, afterOvertaken, afterSnapshot float64
}

// servers is the cluster that the faults act on. Its methods are called under the global lock mu.
type servers interface {
	isUp(server int) bool
	// restart crashes a server now, and starts it after a while.
	restart(server int, downtime time.Duration)
	// propose offers count commands to the servers.
	propose(count int)
}

// A network connects the servers. The caller of each method but carry holds mu.
type network struct {
	servers
	faults
	// unit is about the election timeout of this Raft. All delays are multiples of it.
	unit time.Duration
	// sides and until describe the partitions: server i is on sides[i] until until[i], and on side
	// 0 afterwards. Only servers on the same side can communicate.
	sides     []int
	until     []time.Time
	lastSide  int
	newest    map[route]int64 // the last request with entries that has arrived
	leader    int             // the last server whose entries or heartbeat were accepted
	firstSend time.Time
	// onIsolate is for a caller that carries the messages itself, and so must enforce partitions.
	onIsolate func(servers []int, lasts time.Duration)
}

func newNetwork(members servers, count int, unit time.Duration) network {
	sides, until := make([]int, count), make([]time.Time, count)
	return network{servers: members, unit: unit, sides: sides, until: until, newest: map[route]int64{}}
}

// units returns a random duration between least and most election timeouts.
func (n *network) units(least, most float64) time.Duration {
	return Dice{random}.Units(n.unit, least, most)
}

func (n *network) side(server int) int {
	if time.Now().Before(n.until[server]) {
		return n.sides[server]
	}
	return 0
}

// isolate cuts servers off from all others, long enough for an election on both sides.
func (n *network) isolate(servers ...int) {
	n.lastSide++
	until := time.Now().Add(n.units(2, 6))
	for _, server := range servers {
		n.sides[server], n.until[server] = n.lastSide, until
	}
	if n.onIsolate != nil {
		n.onIsolate(servers, time.Until(until))
	}
}

// TravelTime draws the delay of a message: a few milliseconds, or with the probability late up to
// four election timeouts. A vote has the further probability lateVote to be late.
func (d Dice) TravelTime(unit time.Duration, isVote bool, late, lateVote float64) time.Duration {
	switch {
	case isVote && d.Chance(lateVote):
		return d.Units(unit, 0.3, 3)
	case d.Chance(late):
		return d.Units(unit, 0, d.Pick(0.3, 1, 4))
	}
	return d.Between(200*time.Microsecond, 5*time.Millisecond)
}

func (n *network) delay(isVote bool, late float64) time.Duration {
	return Dice{random}.TravelTime(n.unit, isVote, late, n.lateVote)
}

// canSpare reports whether a majority would still be up and connected after losing one more server.
func (n *network) canSpare() bool {
	healthy := 0
	for server := range n.sides {
		if n.isUp(server) && n.side(server) == 0 {
			healthy++
		}
	}
	return 2*(healthy-1) > len(n.sides)
}

// A route is a sender and a receiver. The sender is a life: a server from one start to its next
// crash.
type route struct {
	life int64
	to   int
}

// A flight describes a request in flight.
type flight struct {
	route
	id         int64
	from, side int
	isVote     bool
	isSnapshot bool
	hasEntries bool
}

// carry simulates one RPC: it waits, calls deliver, waits again, and returns deliver's reply. It
// returns nil after a timeout if the request or the reply is lost.
func (n *network) carry(sent flight, deliver func(flight) interface{}) (answer interface{}) {
	var there, back, timeout time.Duration
	var isLost bool
	locked(func() {
		if n.firstSend.IsZero() {
			n.firstSend = time.Now()
		}
		sent.side = n.side(sent.from)
		isLost = n.side(sent.to) != sent.side || chance(n.loss)
		there, back = n.delay(sent.isVote, n.lateRequest), n.delay(sent.isVote, n.lateReply)
		timeout = n.units(0.02, pick(0.3, 3))
		if !isLost && chance(n.duplicate) {
			go func(delay time.Duration) {
				time.Sleep(delay)
				deliver(sent)
			}(n.units(0, 4))
		}
	})
	if !isLost {
		time.Sleep(there)
		answer = deliver(sent)
	}
	if answer != nil {
		time.Sleep(back)
		locked(func() {
			if n.side(sent.from) != sent.side || chance(n.loss) {
				answer = nil
			}
		})
	}
	if answer == nil {
		time.Sleep(timeout)
	}
	return answer
}

// reaches says whether a request that arrives now is delivered.
func (n *network) reaches(sent flight) bool { return n.isUp(sent.to) && n.side(sent.to) == sent.side }

// injectAfterReply may inject a fault right after a server has answered a request. For example, it
// restarts a server that has just voted, which votes twice if it has not stored the vote. Or it
// isolates a follower that has just accepted a request that a newer request overtook. That follower
// starts an election, and its RequestVote shows whether it has wrongly truncated its log.
func (n *network) injectAfterReply(sent flight, isAccepted bool) {
	isOvertaken := !sent.isVote && sent.id < n.newest[sent.route]
	if sent.hasEntries && !isOvertaken {
		n.newest[sent.route] = sent.id
	}
	n.aimAtReply(sent, isAccepted, isOvertaken)
}

func (n *network) aimAtReply(sent flight, isAccepted, isOvertaken bool) {
	sender, receiver := sent.from, sent.to
	if isAccepted && !sent.isVote {
		n.leader = sender
	}
	switch {
	case sent.isVote:
		if isAccepted && chance(n.afterGrant) { // the request of a rival may be on its way
			n.restart(receiver, 0)
		}
	case !n.canSpare() && !chance(0.1): // mostly keep a majority working
	case sent.isSnapshot:
		if chance(n.afterSnapshot) {
			n.isolateAndMayRestart(receiver, n.units(0, 0.1))
		}
	case isAccepted && isOvertaken && chance(n.afterOvertaken):
		n.isolate(receiver)
	case isAccepted && sent.hasEntries && chance(n.afterAck):
		if chance(0.5) { // its successor inherits an entry that is not committed (Figure 8)
			n.isolate(sender)
		} else {
			n.isolateAndMayRestart(receiver, 0)
		}
	}
}

// isolateAndMayRestart isolates a server, and may restart it after a moment. Its next RequestVote
// then shows the term and the log that it has kept.
func (n *network) isolateAndMayRestart(server int, moment time.Duration) {
	n.isolate(server)
	if chance(0.6) {
		time.AfterFunc(moment, func() { locked(func() { n.restart(server, 0) }) })
	}
}

// drawFaults draws the rates of a phase. Most are zero, so that the others can have an effect.
func (n *network) drawFaults(hasPauses bool) {
	n.faults = faults{
		loss:           pick(0, 0, 0.05, 0.2),
		lateRequest:    pick(0, 0, 0.1, 0.4),
		lateReply:      pick(0, 0, 0.1, 0.4),
		lateVote:       pick(0, 0, 0.4, 0.8),
		duplicate:      pick(0, 0.1) * float64(number("DUPLICATES")),
		afterGrant:     pick(0, 0.3, 0.9),
		afterAck:       pick(0, 0, 0.05, 0.2),
		afterOvertaken: pick(0, 0.5),
		afterSnapshot:  pick(0, 0.5),
	}
	if hasPauses {
		pauses.chance, pauses.longest = pick(0, 0.02, 0.1), n.units(0.02, pick(0.1, 0.5))
	}
}

// injectOpeningFault begins most phases with a partition, or with a restart of the leader, of a
// random server or of all servers.
func (n *network) injectOpeningFault() {
	servers := random.Perm(len(n.sides))
	switch random.Intn(8) {
	case 0, 1: // the leader takes commands that nobody else gets
		n.isolate(n.leader)
		n.propose(int(pick(1, 2, 5)))
	case 2:
		n.isolate(servers[:len(servers)/2]...)
	case 3:
		n.restart(n.leader, n.units(0, 4))
	case 4:
		n.restart(servers[0], n.units(0, 8))
	case 5:
		for _, server := range servers {
			n.restart(server, n.units(0, 0.2))
		}
	}
}

// heal ends all faults and partitions. Messages in flight keep their delays.
func (n *network) heal() {
	n.faults, pauses.chance = faults{}, 0
	n.until = make([]time.Time, len(n.until))
}
