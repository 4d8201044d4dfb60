// This file simulates TCP between two servers: the handshake, ordered delivery, stalls during a
// partition, resets, timeouts and keep-alive. It runs in the world, the process that controls the
// cluster, since a connection outlives the crash of either server.
//
// Each server's process has only a socket with buffers (socket.go). That socket sends frames, such as
// "write these bytes", to its endpoint here. The endpoint queues them as segments, and hands each to
// the peer's socket after its travel time in virtual time.

package network

import (
	"math/rand/v2"
	"slices"
	"syscall"
	"time"
)

const (
	// localDelay is the travel time within a host, and the least between two.
	localDelay = 20 * time.Microsecond
	// Linux gives up on a SYN, and on other segments, after these times without an answer.
	connectTimeout        = 127 * time.Second
	retransmissionTimeout = 925 * time.Second
)

// segmentSizes are the maximum segment sizes from which a connection draws its own: mostly
// Ethernet's, else the default of TCP, or the least of Linux.
var segmentSizes = [...]int{1448, 1448, 1448, 1448, 1448, 1448, 536, 88}

// A connection is a TCP connection, or one between Unix sockets. No byte is ever dropped, repeated
// or overtaken: a fault delays the rest of a direction, or ends the connection.
type connection struct {
	*Network
	dialer, acceptor endpoint
	local, remote    address // as the dialer sees them
	listener         int
	random           *rand.Rand
	segmentSize      int
	stream           Stream
	isBroken         bool // by a fault, once it was established
	hasData          bool
	isDead           bool // no segment passes any more
}

type endpointState byte

const (
	opening endpointState = iota
	established
	closed
)

// An endpoint is one end of a connection, with the segments that it has sent and that have not yet
// arrived.
type endpoint struct {
	*connection
	peer   *endpoint
	host   *host
	life   int
	socket int
	state  endpointState
	// hasVanished is set if it is closed, and its peer will not be told.
	hasVanished bool
	hasSentFin  bool
	options     [optionCount]int64
	queue       []*segment
	isStalled   bool
	heard       time.Duration // when the last segment has arrived here
	isWatched   bool
}

type segmentKind byte

const (
	syn segmentKind = iota
	synAck
	ack // the end of the handshake; later acknowledgements are not simulated
	reset
	payload // a frame for the peer's socket
)

type segment struct {
	kind          segmentKind
	frame         frame
	sent, arrival time.Duration
	arrived       func(life int)
}

func (n *Network) connect(from *host, f frame) {
	to := n.destination(from, f)
	if to == nil {
		to = from // which refuses it
	}
	c := &connection{Network: n, local: f.local, remote: f.remote, random: n.newStream(from, to)}
	c.segmentSize = segmentSizes[c.random.IntN(len(segmentSizes))]
	c.dialer = endpoint{connection: c, peer: &c.acceptor, host: from, life: from.life, socket: f.socket}
	c.acceptor = endpoint{connection: c, peer: &c.dialer, host: to}
	c.dialer.options, c.acceptor.options = defaultOptions, defaultOptions
	if last := from.latest[to]; last != nil && last.isBroken && from != to {
		n.hasRedialled = true
	}
	from.endpoints[f.socket], from.latest[to] = &c.dialer, c
	// Drop the finished connections whenever their list has doubled.
	if len(n.connections) >= n.pruneAt {
		n.connections = slices.DeleteFunc(n.connections, (*connection).endIfDone)
		n.pruneAt = 2*len(n.connections) + 16
	}
	n.connections = append(n.connections, c)
	c.dialer.send(&segment{kind: syn}, false)
	n.After(connectTimeout, func() {
		if c.dialer.state == opening {
			c.dialer.fail(syscall.ETIMEDOUT)
		}
	})
}

// endIfDone reports whether nothing more can happen on the connection, and then frees its stream.
func (c *connection) endIfDone() bool {
	isDone := !c.dialer.isOpen() && !c.acceptor.isOpen() && len(c.dialer.queue)+len(c.acceptor.queue) == 0
	if isDone && c.stream != nil {
		c.stream.Close()
	}
	return isDone
}

// isOpen reports whether a running process has a socket for the endpoint.
func (e *endpoint) isOpen() bool { return e.state != closed && e.socket != 0 }

// output takes a frame from the endpoint's socket.
func (e *endpoint) output(f frame) {
	switch f.kind {
	case closeFrame:
		e.close(f.number == 1)
	case optionFrame:
		e.options[f.data[0]] = f.number
		e.watch()
	case dataFrame:
		e.write(slices.Clone(f.data))
	default:
		e.hasSentFin = e.hasSentFin || f.kind == finFrame
		e.send(&segment{kind: payload, frame: frame{kind: f.kind, number: f.number}}, false)
	}
}

// write sends bytes. The receiver may read the first ones alone.
func (e *endpoint) write(data []byte) {
	first, isVote := &segment{kind: payload, frame: frame{kind: dataFrame, data: data}}, false
	e.hasData = true
	// The tap reads along to record Raft's messages. It tells which are votes, which may be delayed
	// more.
	if e.stream == nil && e.Tap != nil && e.host != e.peer.host {
		e.stream = e.Tap.Open(Route{Dialer: e.dialer.host.server, Acceptor: e.acceptor.host.server, Port: e.remote.port})
	}
	if e.stream != nil {
		first.arrived, isVote = e.stream.Sent(e == &e.acceptor, e.life, data)
	}
	e.send(first, isVote)
	if cut := e.cut(len(data)); cut > 0 {
		first.frame.data = data[:cut]
		rest := &segment{kind: payload, frame: frame{kind: dataFrame, data: data[cut:]}, sent: first.sent}
		e.enqueue(rest, first.arrival+localDelay)
	}
}

func (e *endpoint) send(s *segment, isVote bool) {
	s.sent = e.Now()
	// The writes of one moment mostly travel together.
	if last := len(e.queue) - 1; last >= 0 && e.queue[last].sent == s.sent && !isVote &&
		(e.IsCalm || e.random.IntN(4) > 0) {
		e.enqueue(s, e.queue[last].arrival)
		return
	}
	e.enqueue(s, s.sent+e.travelTime(isVote))
}

func (e *endpoint) travelTime(isVote bool) time.Duration {
	return e.delay(Packet{e.host.server, e.peer.host.server, e == &e.acceptor, isVote}, e.random)
}

func (e *endpoint) enqueue(s *segment, arrival time.Duration) {
	s.arrival = arrival
	if e.queue = append(e.queue, s); len(e.queue) == 1 {
		e.After(arrival-e.Now(), e.advance)
	}
}

// advance hands the peer the segments that are due, in order, unless they cannot reach it.
func (e *endpoint) advance() {
	for len(e.queue) > 0 && !e.isStalled {
		s := e.queue[0]
		if wait := s.arrival - e.Now(); wait > 0 {
			e.After(wait, e.advance)
			return
		}
		if !e.reachesPeer() {
			e.HasSwallowed = e.HasSwallowed || e.isDead && s.kind == payload && s.frame.kind == dataFrame
			e.stall(s)
			return
		}
		e.queue = e.queue[1:]
		e.peer.receive(s)
	}
}

// stall holds the queue, as retransmissions do, until resume or a timeout.
func (e *endpoint) stall(first *segment) {
	if e.hasVanished {
		e.queue = nil
		return
	}
	e.isStalled = true
	timeout := retransmissionTimeout
	if limit := e.options[userTimeout]; limit > 0 {
		timeout = time.Duration(limit) * time.Millisecond
	}
	e.After(max(first.sent+timeout-e.Now(), 0), func() {
		if e.isStalled && e.queue[0] == first {
			e.fail(syscall.ETIMEDOUT)
		}
	})
}

func (e *endpoint) resume() {
	if e.isStalled && e.reachesPeer() {
		e.isStalled = false
		e.queue[0].arrival = e.Now() + e.travelTime(false)
		e.advance()
	}
}

func (e *endpoint) receive(s *segment) {
	e.heard = e.Now()
	if e == &e.acceptor && e.state == opening && s.kind != reset {
		e.handshake(s)
		return
	}
	switch {
	case s.kind == reset && e.state == opening:
		e.fail(syscall.ECONNREFUSED)
	case s.kind == reset:
		e.fail(syscall.ECONNRESET)
	// A closed end answers with a reset, except to a FIN or a window update after an orderly close.
	case e.state == closed:
		if e.hasVanished || s.kind != payload || s.frame.kind == dataFrame {
			e.send(&segment{kind: reset}, false)
		}
	case s.kind == synAck:
		e.state, e.dialled[e.remote] = established, true
		e.sizeBuffers()
		e.input(frame{kind: connectedFrame})
		e.send(&segment{kind: ack}, false)
	default:
		if s.arrived != nil {
			s.arrived(e.life)
		}
		e.input(s.frame)
	}
}

// handshake takes the SYN or the ACK on the accepting side. The listener must last for both.
func (e *endpoint) handshake(s *segment) {
	l, isListening := e.host.listenerFor(e.remote)
	switch {
	case !isListening || s.kind == ack && (l.socket != e.listener || e.host.life != e.life):
		e.state = closed
		e.send(&segment{kind: reset}, false)
	case s.kind == syn:
		e.listener, e.life = l.socket, e.host.life
		e.send(&segment{kind: synAck}, false)
	default:
		// Accepted sockets have even numbers, since the server gives odd ones to its own.
		e.host.accepted += 2
		e.state, e.socket = established, e.host.accepted
		e.host.endpoints[e.socket] = e
		local := e.remote
		local.port = l.port
		e.input(frame{kind: incomingFrame, number: int64(l.socket), local: local, remote: e.local})
		e.sizeBuffers()
	}
}

func (e *endpoint) input(f frame) {
	if f.socket = e.socket; e.Failed != nil && (f.kind == errorFrame || f.kind == finFrame) {
		e.Failed(e.host.server)
	}
	e.Input(e.host.server, f.encode())
}

// close ends the endpoint, and tells its peer after all that was written.
func (e *endpoint) close(isAbort bool) {
	switch {
	case e.state == opening:
		e.vanish()
	case isAbort:
		e.send(&segment{kind: reset}, false)
	case !e.hasSentFin:
		e.send(&segment{kind: payload, frame: frame{kind: finFrame}}, false)
	}
	e.release()
}

func (e *endpoint) release() {
	if e.isOpen() {
		delete(e.host.endpoints, e.socket)
	}
	e.state = closed
}

// vanish ends the endpoint in silence. Segments in flight may arrive, but none is sent again.
func (e *endpoint) vanish() {
	e.release()
	if e.hasVanished = true; e.isStalled {
		e.queue, e.isStalled = nil, false
	}
	e.peer.watch()
}

// fail ends the endpoint with an error for its socket.
func (e *endpoint) fail(errno syscall.Errno) {
	if e.isOpen() {
		e.isBroken = e.isBroken || e.state == established
		e.input(frame{kind: errorFrame, number: int64(errno)})
	}
	e.vanish()
}

// watch begins to simulate keep-alive probes, if they would fail. Those that succeed change nothing.
func (e *endpoint) watch() {
	if e.isWatched || e.state != established || e.options[keepAlive] == 0 ||
		e.hasRoundTrip() && !e.peer.hasVanished {
		return
	}
	e.isWatched = true
	idle := time.Duration(e.options[keepIdle]) * time.Second
	// The first probe comes at the next multiple of the idle time since the last segment.
	e.After(idle-(e.Now()-e.heard)%idle, func() { e.probe(e.Now()-idle, 0) })
}

// probe sends a keep-alive probe, after some that have failed, unless a segment has arrived since.
func (e *endpoint) probe(since time.Duration, failed int64) {
	limit := time.Duration(e.options[userTimeout]) * time.Millisecond
	switch {
	case e.state == closed:
	case e.hasRoundTrip() && e.peer.hasVanished:
		e.fail(syscall.ECONNRESET)
	case e.hasRoundTrip() || e.heard > since || e.isStalled || e.options[keepAlive] == 0:
		e.isWatched = false
		e.watch()
	// TCP_USER_TIMEOUT, if it is set, replaces the count of probes.
	case limit == 0 && failed >= e.options[keepCount], limit > 0 && failed > 0 && e.Now()-since >= limit:
		e.fail(syscall.ETIMEDOUT)
	default:
		e.After(time.Duration(e.options[keepInterval])*time.Second, func() { e.probe(since, failed+1) })
	}
}

func (e *endpoint) reachesPeer() bool  { return !e.isDead && e.isReachable(e.host, e.peer.host) }
func (e *endpoint) hasRoundTrip() bool { return e.reachesPeer() && e.peer.reachesPeer() }
