package raftrefhook

import (
	"reflect"
	"strings"
	"time"
)

// faults are the probabilities of one phase of a run.
type faults struct {
	loss, lateRequest, lateReply, lateVote, duplicate float64
	// Those of a fault that follows a reply, while its promise is fresh:
	afterGrant, afterAck, afterOvertaken, afterSnapshot float64
}

type network struct {
	faults
	// unit is about the election timeout of this Raft. All delays are multiples of it.
	unit time.Duration
	// A server is on its side until its time, and on side 0 afterwards.
	sides     []int
	until     []time.Time
	lastSide  int
	newest    map[link]int64 // the last request with entries that has arrived
	leader    int            // the last server whose entries or heartbeat were accepted
	firstSend time.Time
}

// units is a random time. This and the next methods need mu.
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
func (c *cluster) canSpare() bool {
	well := 0
	for server := range c.lives {
		if c.isUp(server) && c.side(server) == 0 {
			well++
		}
	}
	return 2*(well-1) > len(c.lives)
}

// A flight is a request on its way.
type flight struct {
	link
	request
	side       int
	isVote     bool
	isSnapshot bool
	hasEntries bool
}

func (c *cluster) call(way link, method string, args, reply interface{}) bool {
	Pause(nil)
	way.from.parkIfDown()
	sent := flight{link: way, request: send(way, method, args)}
	// These guesses only steer. raft-ref reads the wire by itself.
	lower := strings.ToLower(method)
	sent.isVote = strings.Contains(lower, "vot") || strings.Contains(lower, "elect")
	sent.isSnapshot = strings.Contains(lower, "snap")
	sent.hasEntries = hasField(reflect.ValueOf(args), func(each reflect.Value) bool {
		return each.Kind() == reflect.Slice && each.Len() > 0
	})
	var there, back, timeout time.Duration
	var isLost bool
	locked(func() {
		if c.firstSend.IsZero() {
			c.firstSend = time.Now()
		}
		sent.side = c.side(way.from.server)
		isLost = c.side(way.to) != sent.side || chance(c.loss)
		there, back = c.delay(sent.isVote, c.lateRequest), c.delay(sent.isVote, c.lateReply)
		timeout = c.units(0.02, pick(0.3, 3))
		if !isLost && chance(c.duplicate) {
			go c.deliver(sent, c.units(0, 4))
		}
	})
	var answer *response
	if !isLost {
		answer = c.deliver(sent, there)
	}
	if answer != nil {
		time.Sleep(back)
		locked(func() {
			if c.side(way.from.server) != sent.side || chance(c.loss) {
				answer = nil
			}
		})
	}
	if answer == nil {
		time.Sleep(timeout)
	}
	way.from.parkIfDown()
	if answer != nil {
		receive(method, *answer, reply)
	}
	return answer != nil
}

func (own *life) parkIfDown() {
	mu.Lock()
	isDown := own.isDown
	mu.Unlock()
	if isDown {
		park()
	}
}

// deliver returns the reply, or nil. A server that has crashed meanwhile does not reply: it may
// have stored its state too late.
func (c *cluster) deliver(sent flight, delay time.Duration) *response {
	time.Sleep(delay)
	mu.Lock()
	own, isReachable := c.lives[sent.to], c.isUp(sent.to) && c.side(sent.to) == sent.side
	mu.Unlock()
	if !isReachable {
		return nil
	}
	done := make(chan *response, 1)
	go own.watched(sent.Method, func() {
		answer, reply := own.handle(sent.request)
		locked(func() {
			if !own.isDown {
				done <- &answer
				c.react(sent, hasField(reply, isTrue))
			}
		})
	})
	select {
	case answer := <-done:
		return answer
	case <-own.gone:
	}
	select {
	case answer := <-done:
		return answer
	default:
		return nil
	}
}

// react puts a fault where a promise has just been made. A server that is left alone stands for
// election, and its RequestVote shows what it has kept. The caller holds mu.
func (c *cluster) react(sent flight, isAccepted bool) {
	sender, receiver := sent.from.server, sent.to
	isOvertaken := !sent.isVote && sent.ID < c.newest[sent.link]
	if sent.hasEntries && !isOvertaken {
		c.newest[sent.link] = sent.ID
	}
	if isAccepted && !sent.isVote {
		c.leader = sender
	}
	switch {
	case sent.isVote:
		if isAccepted && chance(c.afterGrant) { // the request of a rival may be on its way
			c.restart(receiver, 0)
		}
	case !c.canSpare() && !chance(0.1):
	case sent.isSnapshot:
		if chance(c.afterSnapshot) {
			c.probe(receiver, c.units(0, 0.1))
		}
	case isAccepted && isOvertaken && chance(c.afterOvertaken):
		c.isolate(receiver)
	case isAccepted && sent.hasEntries && chance(c.afterAck):
		if chance(0.5) { // its successor inherits an entry that is not committed (Figure 8)
			c.isolate(sender)
		} else {
			c.probe(receiver, 0)
		}
	}
}

// probe leaves a server alone, and may restart it after a moment. The caller holds mu.
func (c *cluster) probe(server int, moment time.Duration) {
	c.isolate(server)
	if chance(0.6) {
		time.AfterFunc(moment, func() { locked(func() { c.restart(server, 0) }) })
	}
}

func hasField(value reflect.Value, fits func(reflect.Value) bool) bool {
	if value = concrete(value); value.Kind() != reflect.Struct {
		return fits(value)
	}
	for i := 0; i < value.NumField(); i++ {
		if value.Type().Field(i).PkgPath == "" && hasField(value.Field(i), fits) {
			return true
		}
	}
	return false
}
