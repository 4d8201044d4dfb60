// This file is the simulated network between the servers. It runs in the world, the process that
// controls the cluster. The world passes it each frame that a server's socket sends (Output), and
// tells it of starts, crashes and partitions. After a delay in virtual time, the network calls
// Config.Input for the receiver. connection.go has TCP; UDP is at the end of this file.
//
// A life is one process of a server, from its start to its crash. Its host lasts longer: after a kill
// it still closes the process's connections, but after a power loss it is silent.

package network

import (
	"maps"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"
)

// Config connects a Network to the world. All functions are called in the world's one goroutine.
type Config struct {
	Seed uint64
	// Addresses has the address at which its peers reach each server.
	Addresses map[int]string
	// IsCalm turns off the faults that the Network draws itself: small segments, and lost or
	// duplicated datagrams.
	IsCalm bool
	Choices
	// After calls f after d. Calls for one moment keep their order.
	After func(d time.Duration, f func())
	Now   func() time.Duration
	// Input queues a frame for a server's running life.
	Input func(server int, data []byte)
	// Blocked reports whether a partition stops the packets in one direction.
	Blocked func(from, to int) bool
	// Holds reports whether the datagrams that Blocked stops arrive later, and are not lost.
	Holds func(from, to int) bool
	// Delay draws a packet's travel time from its connection's own stream.
	Delay func(p Packet, r *rand.Rand) time.Duration
	// Tap, if not nil, reads the traffic between different servers.
	Tap Tap
	// Failed, if not nil, is called when a socket of a running life gets an error or an end of file.
	Failed func(server int)
	// Refuse ends the run because a server connects to an address that belongs to no single server.
	Refuse func(server int, text string)
}

// A Packet is what Config.Delay knows of the bytes that it delays.
type Packet struct {
	From, To int
	IsReply  bool // it comes from the side that has accepted the connection
	IsVote   bool // the Tap has found a vote request or its reply in it
}

// A Tap reads the traffic, and changes nothing.
type Tap interface {
	// Open begins a connection, or a single datagram.
	Open(Route) Stream
}

// A Route describes a connection between two servers, or a datagram.
type Route struct {
	Dialer, Acceptor int
	Port             int // the acceptor's
	IsDatagram       bool
}

// A Stream reads the two directions of a connection.
type Stream interface {
	// Sent takes bytes as a life writes them. If arrived is not nil, it is called just before the
	// receiving life gets the first of these bytes.
	Sent(isReply bool, life int, data []byte) (arrived func(life int), isVote bool)
	Close()
}

// A Network is the world's half: the links between the servers, and their hosts' kernels as far as
// they outlive a process.
type Network struct {
	Config
	hosts        []*host // in the order of their servers
	connections  []*connection
	pruneAt      int
	dialled      map[address]bool // whether it was ever reached
	hasRedialled bool
	// HasSwallowed is set once a dead connection has dropped some data.
	HasSwallowed bool
	// held has the datagrams that wait for a change. Each is sent on by its function.
	held []func()
}

// A host is the machine of one server.
type host struct {
	server    int
	declared  address
	life      int // 0 while no process runs
	starts    uint64
	isOff     bool
	listeners []listener
	bound     []address // by any life, with canonical IPs
	endpoints map[int]*endpoint
	accepted  int
	opened    map[*host]uint64      // the number of this life's connections and datagrams to each host
	latest    map[*host]*connection // that this life has dialled
}

// New returns a network on which no server runs yet.
func New(config Config) *Network {
	n := &Network{Config: config, dialled: map[address]bool{}}
	for _, server := range slices.Sorted(maps.Keys(config.Addresses)) {
		n.hosts = append(n.hosts, &host{server: server, declared: parseDeclared(config.Addresses[server])})
	}
	return n
}

func (n *Network) host(server int) *host {
	return n.hosts[slices.IndexFunc(n.hosts, func(h *host) bool { return h.server == server })]
}

// Start begins a life of a server, and turns its host on.
func (n *Network) Start(server, life int) {
	h := n.host(server)
	h.life, h.endpoints, h.opened = life, map[int]*endpoint{}, map[*host]uint64{}
	h.latest = map[*host]*connection{}
	h.starts++
	if h.isOff {
		h.isOff = false
		n.Changed()
	}
}

// Kill ends a server's process. Its host closes the sockets, and still sends what was written.
func (n *Network) Kill(server int) {
	h := n.host(server)
	h.life, h.listeners = 0, nil
	for _, socket := range slices.Sorted(maps.Keys(h.endpoints)) {
		// Linux sends a reset if the process has left data unread, which a busy one often has.
		e := h.endpoints[socket]
		e.isBroken = true
		e.close(e.random.IntN(3) == 0)
	}
}

// PowerOff silences a server's host until its next Start. The host forgets its connections.
func (n *Network) PowerOff(server int) {
	h := n.host(server)
	h.life, h.listeners, h.isOff = 0, nil, true
	n.eachEndpoint(func(e *endpoint) {
		if e.host == h && (e.state != opening || e.isOpen()) { // a SYN is sent again
			e.vanish()
		}
	})
}

// Changed tells the network that Config.Blocked has changed.
func (n *Network) Changed() {
	n.eachEndpoint(func(e *endpoint) {
		e.resume()
		e.watch()
	})
	held := n.held
	n.held = nil
	for _, sendOn := range held {
		n.After(localDelay, sendOn)
	}
}

// Reset resets the connections between two servers, as a firewall may, and returns their number.
func (n *Network) Reset(a, b int) (count int) {
	for _, c := range n.connections {
		from, to := c.dialer.host.server, c.acceptor.host.server
		if (from == a && to == b || from == b && to == a) && (c.dialer.isOpen() || c.acceptor.isOpen()) {
			count++
			c.dialer.fail(syscall.ECONNRESET)
			c.acceptor.fail(syscall.ECONNRESET)
		}
	}
	return count
}

// Swallow makes the established connections between a server and the others dead: they drop all
// segments for good, as a firewall does that has lost its state. Only the timeouts of TCP end them.
func (n *Network) Swallow(server int) {
	for _, c := range n.connections {
		isOwn := (c.dialer.host.server == server) != (c.acceptor.host.server == server)
		c.isDead = c.isDead || isOwn && c.dialer.state == established
	}
	n.Changed()
}

// Dialled returns the number of open connections that a server has dialled.
func (n *Network) Dialled(server int) (count int) {
	for _, e := range n.host(server).endpoints {
		if e == &e.dialer {
			count++
		}
	}
	return count
}

// KeptDead returns a server that has a dead connection open, and its peer. The connection on which
// the most segments wait comes first, since its server still relies on it.
func (n *Network) KeptDead() (server, peer int, exists bool) {
	most := 0
	n.eachEndpoint(func(e *endpoint) {
		if e.isDead && e.isOpen() && (len(e.queue) > most || !exists) {
			server, peer, exists, most = e.host.server, e.peer.host.server, true, len(e.queue)
		}
	})
	return server, peer, exists
}

// Heal begins the fault-free phase. It resets the half-open connections, which keep-alive would end
// only after many election timeouts. A dead connection stays dead.
func (n *Network) Heal() {
	n.IsCalm = true
	n.Changed()
	n.eachEndpoint(func(e *endpoint) {
		if e.isOpen() && e.peer.hasVanished && !e.isDead {
			e.fail(syscall.ECONNRESET)
		}
	})
}

// Output takes a frame from a server's running life.
func (n *Network) Output(server int, data []byte) {
	h, f := n.host(server), decodeFrame(data)
	switch f.kind {
	case listenFrame:
		// The number is 1 if the program has asked for any port.
		h.listeners = append(h.listeners, listener{f.local, f.socket, f.number == 1})
		if f.local.ip = canonical(f.local.ip); !slices.Contains(h.bound, f.local) {
			h.bound = append(h.bound, f.local)
		}
	case connectFrame:
		n.connect(h, f)
	case datagramFrame:
		n.sendDatagram(h, f)
	default:
		if e := h.endpoints[f.socket]; e != nil {
			e.output(f)
		} else if f.kind == closeFrame {
			h.listeners = slices.DeleteFunc(h.listeners, func(l listener) bool { return l.socket == f.socket })
		}
	}
}

// destination returns the host that a frame is for. It refuses an address outside the cluster.
func (n *Network) destination(from *host, f frame) *host {
	if _, isKnown := n.dialled[f.remote]; !isKnown {
		n.dialled[f.remote] = false
	}
	// The data is the error message for an address that looks foreign, in case no server has it.
	if f.kind == connectFrame && len(f.data) > 0 {
		isInside := func(h *host) bool {
			return h.declared.ip == f.remote.ip || slices.Contains(h.bound, f.remote)
		}
		if !slices.ContainsFunc(n.hosts, isInside) {
			n.Refuse(from.server, string(f.data))
			return nil
		}
	}
	return n.route(from, f.remote)
}

// newStream returns the random numbers of a host's next connection or datagram to another. They
// depend on no other pair of hosts, and on no earlier life.
func (n *Network) newStream(from, to *host) *rand.Rand {
	from.opened[to]++
	name := uint64(from.server)<<52 ^ uint64(to.server)<<42 ^ from.starts<<30 ^ from.opened[to]
	const odd = 0x9e3779b97f4a7c15 // spreads neighbouring seeds
	return rand.New(rand.NewPCG(n.Seed*odd, name*odd))
}

func (n *Network) isReachable(from, to *host) bool {
	return !to.isOff && (from == to || !n.Blocked(from.server, to.server))
}

func (n *Network) delay(p Packet, random *rand.Rand) time.Duration {
	if p.From == p.To {
		return localDelay
	}
	return max(n.Delay(p, random), localDelay)
}

func (n *Network) eachEndpoint(do func(*endpoint)) {
	for _, c := range n.connections {
		do(&c.dialer)
		do(&c.acceptor)
	}
}

// sendDatagram carries a UDP datagram. It may be lost, duplicated or overtaken.
func (n *Network) sendDatagram(from *host, f frame) {
	to := n.destination(from, f)
	if to == nil {
		return
	}
	random, packet := n.newStream(from, to), Packet{From: from.server, To: to.server}
	var arrived func(int)
	if n.Tap != nil && from != to {
		stream := n.Tap.Open(Route{Dialer: from.server, Acceptor: to.server, Port: f.remote.port, IsDatagram: true})
		arrived, packet.IsVote = stream.Sent(false, from.life, f.data)
		stream.Close()
	}
	copies := 1
	// One datagram in 50 is lost, and one is duplicated.
	if luck := random.IntN(50); luck < 2 && !n.IsCalm && from != to {
		copies = 2 * luck
	}
	f.data = slices.Clone(f.data)
	var arrive func()
	arrive = func() {
		if n.Holds != nil && n.Holds(from.server, to.server) {
			n.held = append(n.held, arrive)
		} else if l, ok := to.listenerFor(f.remote); ok && n.isReachable(from, to) {
			n.dialled[f.remote] = true
			if arrived != nil {
				arrived(to.life)
			}
			n.Input(to.server, frame{kind: datagramFrame, socket: l.socket, remote: f.local, data: f.data}.encode())
		}
	}
	for range copies {
		n.After(n.delay(packet, random), arrive)
	}
}
