// This file connects a traced program's TCP and UDP sockets to the simulated network (package
// network), where partitions and delays hit them. sockets.go decodes the system calls, and calls these
// methods. The rules of Linux for sharing a port, as with SO_REUSEADDR and TIME_WAIT, are here too.

package supervisor

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"raftref/goroutines/network"
	"raftref/goroutines/scheduler"
)

const (
	largestSegment = 1448
	// timeWait is the time for which the side that has closed a connection first keeps its port.
	timeWait = time.Minute
)

// An inet is the endpoint of a TCP or UDP socket.
type inet struct {
	*network.Socket
	socket *socket
	// bound is the address that the program has bound, or that of the listener.
	bound syscall.Sockaddr
	// use is its share in that address, for TCP.
	use *portUse
	// isConnecting is set until a call of connect has told the outcome.
	isConnecting bool
	// closesFirst is set if it has shut down its writes before the peer did, and so gets the
	// TIME_WAIT.
	closesFirst bool
	// refusal is the error of a datagram for which this machine had no socket.
	refusal syscall.Errno
	// arrivals has a socket for each connection in the backlog, with the options that the listener had at its arrival.
	arrivals []*socket
}

// inets has the endpoint of each open socket.
var inets = map[*network.Socket]*inet{}

func newInet(s *socket) *inet { return adopt(s, network.OpenSocket(s.family, s.kind)) }

// adopt makes a socket of package network the endpoint of a socket, whose options it gets.
func adopt(s *socket, opened *network.Socket) *inet {
	i := &inet{Socket: opened, socket: s}
	s.endpoint, inets[opened] = i, i
	for _, o := range slices.SortedFunc(maps.Keys(s.options), func(a, b option) int { return cmp.Or(a.level-b.level, a.name-b.name) }) {
		i.apply(o, s.options[o])
	}
	return i
}

// apply tells package network of an option, given the value that getsockopt would return.
func (i *inet) apply(o option, value []byte) syscall.Errno {
	number := int(int32(order.Uint32(value)))
	// Package network takes one number: for SO_LINGER the seconds, or -1 if it is off, and for a
	// buffer the size that the program gave, which Linux doubles. For UDP, SO_REUSEADDR acts as
	// SO_REUSEPORT does.
	switch {
	case o == lingers && number == 0:
		number = -1
	case o == lingers:
		number = int(int32(order.Uint32(value[4:])))
	case o == sendBuffer, o == receiveBuffer:
		number /= 2
	case o == reusesAddress && !i.socket.isStream():
		o = reusesPort
	}
	errno, _ := i.SetOption(o.level, o.name, number).(syscall.Errno)
	return errno
}

// renew replaces the endpoint by one that is not connected, as Linux does after a connect has failed.
func (i *inet) renew() {
	i.close()
	if renewed := newInet(i.socket); i.bound != nil {
		renewed.bind(nil, i.bound)
	}
}

func addrPort(address syscall.Sockaddr) netip.AddrPort {
	switch given := address.(type) {
	case *syscall.SockaddrInet4:
		return netip.AddrPortFrom(netip.AddrFrom4(given.Addr), uint16(given.Port))
	case *syscall.SockaddrInet6:
		return netip.AddrPortFrom(netip.AddrFrom16(given.Addr).Unmap(), uint16(given.Port))
	}
	panic(syscall.EAFNOSUPPORT)
}

func isOwn(ip netip.Addr) bool { return ip.IsUnspecified() || ip.IsLoopback() || ip == ownIP() }

// requireUnicast declines an address of several machines.
func requireUnicast(address syscall.Sockaddr) {
	if ip := addrPort(address).Addr(); ip.IsMulticast() || ip.Is4() && !ip.IsLoopback() && ip.As4()[3] == 255 {
		decline("multicast or broadcast", syscall.ENETUNREACH)
	}
}

// A portUse counts the TCP sockets with one address and the same options. Package network knows only the listeners.
type portUse struct {
	sockets int
	// until is the end of the last TIME_WAIT.
	until time.Duration
}

type portKey struct {
	netip.AddrPort
	reusesAddress, reusesPort bool
}

var portUses = map[portKey]*portUse{}

func (i *inet) keyFor(local syscall.Sockaddr) portKey {
	return portKey{addrPort(local), i.socket.value(reusesAddress) != 0, i.socket.value(reusesPort) != 0}
}

// excludes reports whether two sockets cannot both be bound: their addresses overlap, and they do
// not both have SO_REUSEADDR or both SO_REUSEPORT.
func (a portKey) excludes(b portKey) bool {
	overlaps := a.Addr() == b.Addr() || a.Addr().Is4() == b.Addr().Is4() && (a.Addr().IsUnspecified() || b.Addr().IsUnspecified())
	return a.Port() == b.Port() && overlaps && !(a.reusesAddress && b.reusesAddress) && !(a.reusesPort && b.reusesPort)
}

// holdPort counts the socket as a user of its address.
func (i *inet) holdPort() {
	local, _ := i.Addresses()
	key := i.keyFor(local)
	i.use = cmp.Or(portUses[key], &portUse{})
	portUses[key] = i.use
	i.use.sockets++
}

func (i *inet) bind(_ *thread, local syscall.Sockaddr) syscall.Errno {
	key := i.keyFor(local)
	if !isOwn(key.Addr()) && i.socket.value(bindsFreely) == 0 {
		requireUnicast(local)
		return syscall.EADDRNOTAVAIL
	}
	require(i.bound == nil, syscall.EINVAL)
	for other, use := range portUses {
		if use.sockets == 0 && use.until <= scheduler.Now() {
			delete(portUses, other)
		} else if i.socket.isStream() && key.excludes(other) {
			return syscall.EADDRINUSE
		}
	}
	errno := i.Bind(local, i.socket.value(isOnlyIPv6) != 0)
	if errno == 0 {
		if i.bound = local; i.socket.isStream() {
			i.holdPort()
		}
	}
	return errno
}

func (i *inet) listen(*thread) syscall.Errno { return i.StartListening() }
func (i *inet) isListening() bool            { return i.socket.isStream() && i.IsListening() }
func (i *inet) available() int               { return i.Available() }

func (i *inet) connect(_ *thread, remote syscall.Sockaddr) syscall.Errno {
	// AF_UNSPEC dissolves the association. A linger time of 0 resets a connection.
	if remote == nil {
		if i.socket.isStream() || i.bound == nil {
			i.SetOption(lingers.level, lingers.name, 0)
			i.renew()
		} else {
			i.Disconnect()
		}
		return 0
	}
	requireUnicast(remote)
	errno, wasConnecting := i.Dial(remote), i.isConnecting
	i.isConnecting = errno == syscall.EINPROGRESS || errno == syscall.EALREADY
	switch {
	// Only the call that learns the outcome of an earlier connect needs more work. It reports a
	// success as 0, and a failure leaves the socket as new.
	case !wasConnecting || i.isConnecting:
	case errno == syscall.EISCONN && i.HasPeer():
		return 0
	default:
		if errno == syscall.EISCONN { // the connection is over already
			errno = cmp.Or(i.TakeError(), syscall.ECONNABORTED)
		}
		i.renew()
	}
	return errno
}

// noteArrivals adds to arrivals a socket for each new connection in the backlog.
func (i *inet) noteArrivals() {
	for listener := i.socket; len(i.arrivals) < i.Backlog(); {
		s := newSocket(listener.family, listener.kind)
		s.options, s.own.readTimeout, s.own.writeTimeout = maps.Clone(listener.options), listener.own.readTimeout, listener.own.writeTimeout
		i.arrivals = append(i.arrivals, s)
	}
}

func (i *inet) accept() (*socket, syscall.Errno) {
	i.noteArrivals()
	opened, errno := i.TryAccept()
	if errno != 0 {
		return nil, errno
	}
	s := i.arrivals[0]
	i.arrivals = i.arrivals[1:]
	adopt(s, opened).holdPort()
	return s, 0
}

func (i *inet) receive(data []byte, isPeek bool) (got delivery, errno syscall.Errno) {
	if i.refusal != 0 {
		return got, i.takeError()
	}
	got.length = when(!i.socket.isStream(), i.Available())
	got.count, got.address, errno = i.Receive(data, isPeek)
	if errno == 0 && !i.socket.isStream() && got.address == nil { // it is shut down
		return got, syscall.EAGAIN
	}
	return got, errno
}

func (i *inet) send(_ *thread, data []byte, with envelope) (int, syscall.Errno) {
	if i.socket.isStream() {
		return i.Send(data, nil)
	}
	if with.address != nil {
		requireUnicast(with.address)
	}
	if i.refusal != 0 {
		return 0, i.takeError()
	}
	count, errno := i.Send(data, with.address)
	// Another machine may not answer, but this one does.
	if _, remote := i.Addresses(); errno == 0 && with.address == nil && isOwn(addrPort(remote).Addr()) && !i.HasLocalReceiver() {
		i.refusal = syscall.ECONNREFUSED
		i.socket.wake()
	}
	return count, errno
}

func (i *inet) shutdown(how int) syscall.Errno {
	i.closesFirst = i.closesFirst || how != syscall.SHUT_RD && i.HasPeer() && i.Events()&pollEnd == 0
	return i.Shut(how)
}

func (i *inet) addresses() (local, remote syscall.Sockaddr) {
	if local, remote = i.Addresses(); !i.HasPeer() {
		return local, nil
	}
	return local, remote
}

func (i *inet) takeError() (errno syscall.Errno) {
	errno, i.refusal = i.refusal, 0
	return cmp.Or(errno, i.TakeError())
}

func (i *inet) events() uint32 { return i.Events() | when[uint32](i.refusal != 0, syscall.EPOLLERR) }

func (i *inet) close() {
	if i.use != nil {
		// Unread bytes or a linger time of 0 make the close a reset, which leaves no TIME_WAIT.
		resets := i.Available() > 0 || i.socket.value(lingers) != 0 && order.Uint32(i.socket.bytes(lingers)[4:]) == 0
		if i.use.sockets--; !resets && (i.closesFirst || i.HasPeer() && i.Events()&pollEnd == 0) {
			i.use.until = scheduler.Now() + timeWait
		}
	}
	delete(inets, i.Socket)
	i.Close()
}

// info returns the struct tcp_info. The model has no figures on congestion, so those are the ones of a quiet network.
func (i *inet) info() []byte {
	state, flight := i.State(), i.InFlight()
	silent := uint32(flight.Silence.Milliseconds())
	return bytesOf(syscall.TCPInfo{
		State: state, Retransmits: uint8(when(flight.IsStalled, 1)), Unacked: uint32(flight.Bytes+largestSegment-1) / largestSegment,
		Last_data_recv: silent, Last_ack_recv: silent, Rto: 200_000, Rtt: 100, Rttvar: 50, Snd_cwnd: 10, Snd_ssthresh: 1<<31 - 1,
		Snd_mss: largestSegment, Rcv_mss: largestSegment, Advmss: largestSegment, Pmtu: largestPacket, Reordering: 3,
	})
}

// destinationOf returns the control message that tells to which address a datagram was sent, if the socket asks for that.
func (s *socket) destinationOf(got delivery) []byte {
	if s.protocol() != syscall.IPPROTO_UDP || got.address == nil {
		return nil
	}
	// The interfaces are 1 for lo and 2 for eth0; see devices.
	ip, device := addrPort(got.address).Addr(), int32(1)
	if !ip.IsLoopback() {
		ip, device = ownIP(), 2
	}
	var kind option
	var data []byte
	switch {
	case s.value(tellsIPv6Info) != 0:
		kind, data = ofIPv6(syscall.IPV6_PKTINFO), bytesOf(syscall.Inet6Pktinfo{Addr: ip.As16(), Ifindex: uint32(device)})
	case s.value(tellsIPv4Info) != 0 && ip.Is4():
		kind, data = tellsIPv4Info, bytesOf(syscall.Inet4Pktinfo{Ifindex: device, Spec_dst: ip.As4(), Addr: ip.As4()})
	default:
		return nil
	}
	header := syscall.Cmsghdr{Len: uint64(syscall.CmsgLen(len(data))), Level: int32(kind.level), Type: int32(kind.name)}
	// A control message is padded to a multiple of 8 bytes.
	return slices.Concat(bytesOf(header), data, make([]byte, -len(data)&7))
}

func init() {
	network.OnInput = func(opened *network.Socket) {
		if i := inets[opened]; i != nil {
			i.DropStrangers()
			i.noteArrivals()
			i.socket.wake()
		}
	}
}
