// So each receiver has a backlog of the requests that it may not have answered. If that has just one,
// a reply belongs to it. Otherwise the reply is recorded for each request that it may answer, as
// uncertain, so that a wrong guess cannot make a correct Raft look wrong.

package messages

import (
	"slices"
	"strings"
)

// This file pairs replies with requests where the protocol does not: on gRPC's streams, on plain
// connections, and where a reply is a call of its own. A server may skip or reorder replies there.

// maxBacklog is the most different requests to which one reply is attributed.
const maxBacklog = 48

// A backlog has the requests of one server that a life has received, and may not have answered.
type backlog struct {
	calls []*call
	// unanswered is the number of requests less the number of replies.
	unanswered int
	// isExact is set while calls has just the unanswered requests.
	isExact       bool
	hasOverflowed bool
}

// backlogs has a backlog for each sender and receiving life.
type backlogs map[[2]int]*backlog

func (all *backlogs) add(c *call) {
	if *all == nil {
		*all = backlogs{}
	}
	key := [2]int{c.From, c.life}
	b := (*all)[key]
	if b == nil || b.unanswered == 0 {
		b = &backlog{isExact: true}
		(*all)[key] = b
	}
	b.unanswered++
	// Drop the answered requests. Equal ones, such as heartbeats, are kept once.
	b.calls = slices.DeleteFunc(b.calls, func(other *call) bool {
		isSame := other.method == c.method && other.text == c.text
		if other.isAnswered {
			b.unanswered--
		} else if isSame {
			b.isExact = false
		}
		return isSame || other.isAnswered
	})
	if b.calls = append(b.calls, c); len(b.calls) > maxBacklog {
		b.calls, b.hasOverflowed = b.calls[1:], true
	}
}

// isReply reports whether a message is a reply of Raft. One that comes back on a connection of requests
// needs fewer signs of it.
func (m message) isReply(isExpected bool) bool {
	o, _ := m.value.(object)
	_, hasFlag := o.flag()
	hasRaftName := kindOfName(m.name) != Other
	switch {
	case m.isEtcd():
		return false
	case replyMethod.matches(m.name) && hasRaftName:
		return o.hasTerm() || hasFlag
	case o.has(appendField) && !(isExpected && hasFlag): // a struct for all messages has the flag too
		return false
	case hasFlag:
		return o.hasTerm() || isExpected && hasRaftName
	}
	return isExpected && o.hasTerm() && o.methodOfFields() == "" && !o.has(raftField) && !signalMethod.matches(m.name)
}

// loose takes a message that may be a request or a reply. The backlogs are those of its stream.
func (w *side) loose(own *backlogs, m message) {
	m = m.typed(w.Types, false).unwrapped()
	// b has the requests that this message's receiver has sent on this stream to the present
	// sender.
	b := (*own)[[2]int{w.to, w.life}]
	if o, _ := m.value.(object); !o.hasTerm() && kindOfName(m.name) == Snapshot && w.snapshotOn == own {
		return // a further chunk
	}
	if m.isReply(b != nil && !w.isDialer) {
		w.separateReply(b, m)
	} else if c := w.send(m); c.id != 0 && !c.isEtcd {
		// It is a request of Raft, and awaits a reply once it has arrived. etcd's need no pairing.
		if c.Kind == Snapshot {
			w.snapshotOn = own
		}
		w.arrivals = append(w.arrivals, func(int) { own.add(c) })
	}
}

// separateReply records a reply for each request that it may answer. It is certain only if its own
// stream, whose backlog is given, has one such request.
func (w *side) separateReply(own *backlog, m message) {
	b, o := own, m.value.(object)
	if w.hasSeparateReplies = true; w.isOfAnotherGroup(o) {
		return
	}
	if b == nil {
		b = w.Recorder.backlogs[[2]int{w.to, w.life}]
	}
	kind := kindOfName(m.name)
	if !replyMethod.matches(m.name) {
		kind = Other // the name may be the stream's
	}
	// A reply whose only flags are named like "granted" answers a vote request.
	if _, hasFlag := o.flag(); kind == Other && hasFlag && o.count(successField) == o.count(grantField) {
		kind = Vote
	}
	var candidates []*call
	if b != nil {
		candidates = slices.DeleteFunc(slices.Clone(b.calls), func(c *call) bool {
			return c.isAnswered || kind != Other && c.Kind != kind
		})
	}
	switch {
	case len(candidates) == 0 || b.hasOverflowed:
		w.miss(strings.TrimSpace("a reply "+m.name) + " cannot be paired with its request")
	case b == own && b.isExact && len(candidates) == 1:
		w.answer(candidates[0], candidates[0].number, o, true)
	default:
		b.isExact, b.unanswered = false, max(b.unanswered-1, 0)
		for _, c := range candidates {
			// A call has one reply. The first delivery stays open, since its handler may still run.
			w.answer(c, w.deliver(c), o, false)
		}
	}
}
