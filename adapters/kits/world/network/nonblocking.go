// This file offers the simulated sockets in the form of Linux's non-blocking system calls, such as
// connect(2) and accept(2). Package supervisor serves a traced program's calls by these. A Go server
// uses the blocking forms in socket.go instead.

package network

import (
	"bytes"
	"cmp"
	"syscall"
)

// A Socket is the server's half of a connection, a listener, or a UDP socket.
type Socket = socket

// OnInput, unless nil, is called when a socket may have new Events.
var OnInput func(*Socket)

// own is the kernel of this process.
var own *kernel

// OpenSocket returns a new socket, or nil if sockets of that kind are not simulated.
func OpenSocket(family, sotype int) *Socket {
	s := own.open(family, sotype)
	if s != nil {
		s.local = addressOf(s.local.protocol, nil)
	}
	return s
}

func errnoOf(err error) syscall.Errno {
	errno, _ := err.(syscall.Errno)
	return errno
}

// Bind is bind(2). A socket for IPv6 alone may share its port with one for IPv4.
func (s *socket) Bind(local syscall.Sockaddr, isOnlyIPv6 bool) syscall.Errno {
	bound := addressOf(s.local.protocol, local)
	s.isOnlyIPv6 = isOnlyIPv6
	switch {
	// isKnown means that it has begun to listen or to connect.
	case s.isKnown || s.local.port != 0:
		return syscall.EINVAL
	case bound.protocol == tcp && bound.port == 0:
		bound.port = s.kernel.ephemeralPort()
		s.kernel.opened++ // or the next socket may get the same port
	case bound.protocol == tcp && s.kernel.isInUse(bound, s):
		return syscall.EADDRINUSE
	}
	if s.local = bound; bound.protocol != tcp {
		return s.StartListening()
	}
	return 0
}

// StartListening is listen(2).
func (s *socket) StartListening() syscall.Errno {
	switch {
	case s.isListening:
		return 0
	case s.isKnown:
		return syscall.EINVAL
	}
	return errnoOf(s.Listen(s.local.sockaddr(s.family)))
}

// Dial is connect(2).
func (s *socket) Dial(remote syscall.Sockaddr) syscall.Errno {
	switch {
	case s.isListening && s.local.protocol == udp:
		s.remote, s.isConnected = addressOf(udp, remote), true
		return 0
	case s.isConnected || s.isListening:
		return syscall.EISCONN
	case s.isBroken:
		return cmp.Or(s.takeError(), syscall.ECONNABORTED)
	case s.isKnown:
		return syscall.EALREADY
	}
	defer func() { s.kernel.opened++ }() // as in Bind
	if err := s.dial(s.local.sockaddr(s.family), remote); err != nil || s.isConnected {
		return errnoOf(err)
	}
	return syscall.EINPROGRESS
}

// TryAccept is accept(2).
func (s *socket) TryAccept() (accepted *Socket, errno syscall.Errno) {
	if !s.isListening || s.isReadShut {
		return nil, syscall.EINVAL
	}
	if len(s.backlog) == 0 {
		return nil, syscall.EAGAIN
	}
	accepted, s.backlog = s.backlog[0], s.backlog[1:]
	return accepted, 0
}

// Receive is recvfrom(2).
func (s *socket) Receive(p []byte, isPeek bool) (count int, sender syscall.Sockaddr, errno syscall.Errno) {
	if s.local.protocol != udp && (s.isListening || !s.isKnown) {
		return 0, nil, syscall.ENOTCONN
	}
	source := s
	// A peek reads from a copy, whose count of read bytes is too low ever to be reported to the
	// peer.
	if isPeek && s.received.Len()+len(s.datagrams) > 0 {
		source = &socket{datagrams: s.datagrams, received: *bytes.NewBuffer(s.received.Bytes()), unreported: -window}
	}
	count, from, errno := source.read(p)
	if from.port != 0 {
		sender = from.sockaddr(s.family)
	}
	return count, sender, errno
}

// Send is sendto(2).
func (s *socket) Send(p []byte, receiver syscall.Sockaddr) (int, syscall.Errno) {
	to := s.remote
	switch {
	case s.local.protocol == udp:
		if s.StartListening(); receiver != nil {
			to = addressOf(udp, receiver)
		}
		if s.isWriteShut && to.port != 0 {
			return 0, syscall.EPIPE
		}
	case s.isConnected, s.isBroken:
	// It is still connecting.
	case s.isKnown && !s.isListening:
		return 0, syscall.EAGAIN
	default:
		return 0, syscall.EPIPE
	}
	return s.write(p, to)
}

// HasPeer reports whether the socket is connected, and the connection is not over.
func (s *socket) HasPeer() bool { return s.isConnected && !s.hasEnded() }

// Shut is shutdown(2). On a listener, it ends the calls that wait for a connection.
func (s *socket) Shut(how int) syscall.Errno {
	switch {
	case s.isListening && s.local.protocol == tcp:
		if how != syscall.SHUT_WR && !s.isClosed {
			s.isReadShut = true
			s.close(false)
		}
		return 0
	case s.local.protocol == udp: // which wakes a reader, even if it fails
		s.isReadShut, s.isWriteShut = s.isReadShut || how != syscall.SHUT_WR, s.isWriteShut || how != syscall.SHUT_RD
		if s.wake(); s.isConnected {
			return 0
		}
		return syscall.ENOTCONN
	case !s.isConnected:
		return syscall.ENOTCONN
	}
	return errnoOf(s.Shutdown(how))
}

// Available returns the number of bytes that the next read can get.
func (s *socket) Available() int {
	if len(s.datagrams) > 0 {
		return len(s.datagrams[0].data)
	}
	return s.received.Len()
}

// TakeError returns the option SO_ERROR.
func (s *socket) TakeError() syscall.Errno { return s.takeError() }

// Events returns the result of poll(2), as tcp_poll in Linux computes it.
func (s *socket) Events() (events uint32) {
	isNew, hasEnd := !s.isKnown && s.local.protocol != udp, s.hasReceivedFin || s.isBroken || s.isReadShut
	for _, each := range [...]struct {
		event uint32
		holds bool
	}{
		{syscall.EPOLLIN, hasEnd || s.received.Len()+len(s.datagrams)+len(s.backlog) > 0},
		{syscall.EPOLLOUT, isNew || s.isBroken || s.isWriteShut || s.local.protocol == udp || s.isConnected && s.isWritable()},
		{syscall.EPOLLRDHUP, hasEnd},
		{syscall.EPOLLHUP, isNew || s.hasEnded() || s.isReadShut && s.isWriteShut},
		{syscall.EPOLLERR, s.err != 0},
	} {
		if each.holds {
			events |= each.event
		}
	}
	return events
}
