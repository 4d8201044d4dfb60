// This file follows a cluster by what the world knows of any Raft, even one whose adapter has only a
// write and a read: when its servers store something, which packets pass, and which of those hold a
// client's unique value. Scripts (scripts.go) wait for these signs.
//
// Raft stores each step before it acts on it, so these signs say much. A server that stores something by
// itself, and then sends, takes an initiative: it stands for election, or appends as a leader. A server
// that stores right after it has heard of that follows it: it votes, or accepts the entries.

package main

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"slices"
	"time"

	"raftref/goroutines/network"
	"raftref/goroutines/protocol"
)

// A tick is the number of a sign. Many signs may come at one instant.
type tick int

// A stamp is the moment of a sign.
type stamp struct {
	tick tick
	at   time.Duration
}

// A linkSigns has the latest signs of the data on one route.
type linkSigns struct {
	sent    tick
	arrived stamp
	// heard is when the newest of the arrived packets was sent.
	heard tick
	// bytes counts the data that has arrived.
	bytes int
	// overtaken is the arrival of a packet after a newer one.
	overtaken tick
	// followed is when the receiver has stored something because of an initiative of the sender.
	followed tick
	// announcement is the first packet after the sender's latest initiative. unprompted is the latest one that
	// it has sent neither at its start, nor soon after it has heard from the receiver.
	announcement, unprompted packetSigns
}

// A packetSigns follows one packet. Its arrival is 0 until a running process has got it.
type packetSigns struct {
	sent    stamp
	arrived tick
}

// serverSigns has the latest signs of one server.
type serverSigns struct {
	stored, initiative stamp
	initiatives        int
	// askedFirst tells that it has heard from a peer just before its initiative, as after a pre-vote.
	askedFirst bool
	// called is when it has last sent a request, or dialled.
	called tick
}

// A trackedWrite is a write that a script follows.
type trackedWrite struct {
	key, value string
	origin     *server
	since      tick
	// commits is the count of the planner before the write.
	commits int
	// forms has the usual encodings of the value.
	forms [][]byte
	// arrivals has the last arrival of the value at each server, and forwarder is the first server but
	// the origin that has sent it.
	arrivals  map[*server]tick
	forwarder *server
	// firstStorer is the first server that has stored anything since the write.
	firstStorer *server
	answer      *protocol.Answer
}

// mostTracked is the number of the last writes whose values are looked for in packets.
const mostTracked = 8

type signs struct {
	tick      tick
	links     map[route]*linkSigns
	ofServers map[*server]*serverSigns
	tracked   []*trackedWrite
	// showsValues is set once a value was found in a packet, and showsLogs once a state had a log.
	showsValues, showsLogs bool
	// awaited is the condition for which a script waits.
	awaited func() bool
}

func newSigns() signs {
	return signs{links: map[route]*linkSigns{}, ofServers: map[*server]*serverSigns{}}
}

func entryOf[K comparable, V any](entries map[K]*V, key K) *V {
	if entries[key] == nil {
		entries[key] = new(V)
	}
	return entries[key]
}

func (g *signs) link(from, to *server) *linkSigns { return entryOf(g.links, route{from.id, to.id}) }
func (g *signs) of(s *server) *serverSigns        { return entryOf(g.ofServers, s) }

func (g *signs) next() stamp {
	g.tick++
	return stamp{g.tick, now()}
}

// wake lets the script go on at this instant, if its condition holds.
func (p *planner) wake() {
	if p != nil && p.awaited != nil && p.awaited() {
		p.w.interrupt()
	}
}

// formsOf returns a value as it is, in hexadecimal, and in Base64 at each of the three alignments.
func formsOf(value string) [][]byte {
	forms := [][]byte{[]byte(value), hex.AppendEncode(nil, []byte(value))}
	for shift := range 3 {
		encoded := base64.StdEncoding.AppendEncode(nil, append(make([]byte, shift), value...))
		// The letters at both ends also have bits of the neighbouring bytes.
		forms = append(forms, encoded[(8*shift+5)/6:8*(shift+len(value))/6])
	}
	return forms
}

// track begins to follow a write.
func (p *planner) track(s *server, key, value string) *trackedWrite {
	write := &trackedWrite{
		key: key, value: value, origin: s, since: p.tick, commits: p.commits,
		forms: formsOf(value), arrivals: map[*server]tick{},
	}
	p.tracked = append(p.tracked[max(0, len(p.tracked)+1-mostTracked):], write)
	return write
}

// trackedAs returns the write of a value, or nil if that is no longer followed.
func (p *planner) trackedAs(value string) *trackedWrite {
	for _, write := range p.tracked {
		if write.value == value {
			return write
		}
	}
	return nil
}

// A tap lets the planner see the data that the recorder reads.
type tap struct{ w *world }

type tappedStream struct {
	network.Stream
	w                *world
	dialer, acceptor int
}

func (t tap) Open(r network.Route) network.Stream {
	return tappedStream{t.w.recorder.Open(r), t.w, r.Dialer, r.Acceptor}
}

func (t tappedStream) Sent(isReply bool, life int, data []byte) (arrived func(life int), isVote bool) {
	recorded, isVote := t.Stream.Sent(isReply, life, data)
	p := t.w.planner
	if p == nil {
		return recorded, isVote
	}
	from, to := ifElse(isReply, t.acceptor, t.dialer), ifElse(isReply, t.dialer, t.acceptor)
	seeArrival := p.seeData(t.w.server(from), t.w.server(to), data)
	return func(life int) {
		if seeArrival(); recorded != nil {
			recorded(life)
		}
	}, isVote
}

// seeData takes bytes that leave a server, and returns the function that takes their arrival.
func (p *planner) seeData(from, to *server, data []byte) (seeArrival func()) {
	if !p.seesStores() { // the packet has to stand for the step that has caused it
		p.seeStore(from)
	}
	link, leaving, size := p.link(from, to), p.next(), len(data)
	sent := leaving.tick
	if link.sent < p.of(from).initiative.tick {
		link.announcement = packetSigns{sent: leaving}
	}
	if from.isUp() && now()-from.life.began > p.promptly() && now()-p.link(to, from).arrived.at > p.w.unit/10 {
		link.unprompted = packetSigns{sent: leaving}
	}
	link.sent = sent
	carried := slices.DeleteFunc(slices.Clone(p.tracked), func(write *trackedWrite) bool {
		return !slices.ContainsFunc(write.forms, func(form []byte) bool { return bytes.Contains(data, form) })
	})
	for _, write := range carried {
		if p.showsValues = true; from != write.origin && write.answer == nil && write.forwarder == nil {
			write.forwarder = from
		}
	}
	p.wake()
	return func() {
		if link.arrived = p.next(); sent < link.heard {
			link.overtaken = p.tick
		}
		for _, packet := range []*packetSigns{&link.announcement, &link.unprompted} {
			if packet.sent.tick == sent {
				packet.arrived = p.tick
			}
		}
		link.heard = max(link.heard, sent)
		link.bytes += size
		for _, write := range carried {
			write.arrivals[to] = p.tick
		}
		p.wake()
	}
}

// seesStores reports whether the servers' files, or else their states, show their steps.
func (p *planner) seesStores() bool {
	return p.w.hasFiles() || p.showsLogs && !p.w.IsProgram
}

// seeStore takes a change of a server's stored state. It may be called on a nil planner.
func (p *planner) seeStore(s *server) {
	if p == nil || !s.isReady() {
		return
	}
	own, before := p.of(s), p.of(s).stored
	own.stored = p.next()
	// Further steps of one update follow within this time, even on a slow disk.
	reaction := p.w.unit / 10
	hasHeard, follows := false, false
	for _, peer := range p.w.servers {
		link, cause := p.link(peer, s), p.of(peer).initiative
		if link.arrived.tick < before.tick || link.arrived.tick == 0 || now()-link.arrived.at > reaction {
			continue
		}
		hasHeard = true
		if cause.tick > 0 && link.heard > cause.tick && now()-cause.at < 3*reaction {
			link.followed, follows = p.tick, true
		}
	}
	if !follows && (before.tick == 0 || now()-before.at > reaction) {
		own.initiative, own.askedFirst = own.stored, hasHeard
		own.initiatives++
	}
	for _, write := range p.tracked {
		if write.firstStorer == nil {
			write.firstStorer = s
		}
	}
	p.wake()
}

// holds reports whether a server has stored a write.
func (p *planner) holds(s *server, write *trackedWrite) bool {
	arrival, hasArrived := write.arrivals[s]
	return (hasArrived || s == write.origin || !p.showsValues) && p.of(s).stored.tick > max(arrival, write.since)
}

// leaderOf returns the server that has replicated a write. It need not be the one that the client asked.
func (p *planner) leaderOf(write *trackedWrite) *server {
	switch {
	case write.forwarder != nil:
		return write.forwarder
	case p.showsValues || write.firstStorer == nil:
		return write.origin
	case p.leader.isUp() && p.leader.life.seemsLeader && (p.w.hasDecoded || p.leader.life.role != ""):
		return p.leader
	}
	return write.firstStorer
}
