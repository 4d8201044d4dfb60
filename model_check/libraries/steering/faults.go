package raftrefhook

import "time"

// faults are the probabilities of one phase of a run.
type faults struct {
	loss, lateRequest, lateReply, lateVote, duplicate float64
	// Those of a fault that follows a reply, while its promise is fresh:
	afterGrant, afterAck, afterOvertaken, afterSnapshot float64
}

// servers are those that the faults act on. Their methods are called under mu.
type servers interface {
	isUp(server int) bool
	// restart crashes a server now, and starts it after a while.
	restart(server int, downtime time.Duration)
	// propose offers so many commands to each server.
	propose(count int)
}

type network struct {
	servers
	faults
	// unit is about the election timeout of this Raft. All delays are multiples of it.
	unit time.Duration
	// A server is on its side until its time, and on side 0 afterwards.
	sides     []int
	until     []time.Time
	lastSide  int
	newest    map[route]int64 // the last request with entries that has arrived
	leader    int             // the last server whose entries or heartbeat were accepted
	firstSend time.Time
}

func newNetwork(of servers, count int, unit time.Duration) network {
	sides, until := make([]int, count), make([]time.Time, count)
	return network{servers: of, unit: unit, sides: sides, until: until, newest: map[route]int64{}}
}

// units is a random time. This and all other methods but carry need mu.
func (n *network) units(least, most float64) time.Duration {
	return between(time.Duration(least*float64(n.unit)), time.Duration(most*float64(n.unit)))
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
	for _, each := range servers {
		n.sides[each], n.until[each] = n.lastSide, until
	}
}

func (n *network) delay(isVote bool, late float64) time.Duration {
	switch {
	case isVote && chance(n.lateVote):
		return n.units(0.3, 3)
	case chance(late):
		return n.units(0, pick(0.3, 1, 4))
	}
	return between(200*time.Microsecond, 5*time.Millisecond)
}

// canSpare says whether a majority would remain without one more server.
func (n *network) canSpare() bool {
	well := 0
	for server := range n.sides {
		if n.isUp(server) && n.side(server) == 0 {
			well++
		}
	}
	return 2*(well-1) > len(n.sides)
}

// A route leads from a life to a server.
type route struct {
	life int64
	to   int
}

// A flight is a request on its way.
type flight struct {
	route
	id         int64
	from, side int
	isVote     bool
	isSnapshot bool
	hasEntries bool
}

// carry takes a request to deliver, and the result of that back. It returns nil if one is lost.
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

// react puts a fault where a promise has just been made. A server that is left alone stands for
// election, and its RequestVote shows what it has kept.
func (n *network) react(sent flight, isAccepted bool) {
	sender, receiver := sent.from, sent.to
	isOvertaken := !sent.isVote && sent.id < n.newest[sent.route]
	if sent.hasEntries && !isOvertaken {
		n.newest[sent.route] = sent.id
	}
	if isAccepted && !sent.isVote {
		n.leader = sender
	}
	switch {
	case sent.isVote:
		if isAccepted && chance(n.afterGrant) { // the request of a rival may be on its way
			n.restart(receiver, 0)
		}
	case !n.canSpare() && !chance(0.1):
	case sent.isSnapshot:
		if chance(n.afterSnapshot) {
			n.probe(receiver, n.units(0, 0.1))
		}
	case isAccepted && isOvertaken && chance(n.afterOvertaken):
		n.isolate(receiver)
	case isAccepted && sent.hasEntries && chance(n.afterAck):
		if chance(0.5) { // its successor inherits an entry that is not committed (Figure 8)
			n.isolate(sender)
		} else {
			n.probe(receiver, 0)
		}
	}
}

// probe leaves a server alone, and may restart it after a moment.
func (n *network) probe(server int, moment time.Duration) {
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

// upset begins a phase.
func (n *network) upset() {
	servers := random.Perm(len(n.sides))
	switch random.Intn(8) {
	case 0, 1: // it takes commands that nobody else gets
		n.isolate(n.leader)
		n.propose(int(pick(1, 2, 5)))
	case 2:
		n.isolate(servers[:len(servers)/2]...)
	case 3:
		n.restart(n.leader, n.units(0, 4))
	case 4:
		n.restart(servers[0], n.units(0, 8))
	case 5:
		for _, each := range servers {
			n.restart(each, n.units(0, 0.2))
		}
	}
}

// heal ends all faults. Messages that are late stay so.
func (n *network) heal() {
	n.faults, pauses.chance = faults{}, 0
	n.until = make([]time.Time, len(n.until))
}
