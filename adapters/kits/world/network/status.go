// This file answers questions about a simulated socket, such as its TCP state and its bytes in flight.
// Package supervisor needs them for a traced program's getsockopt and ioctl.

package network

import (
	"encoding/binary"
	"slices"
	"time"

	"raftref/goroutines/link"
)

// IsListening reports whether the socket takes connections, or is a UDP socket with a port.
func (s *socket) IsListening() bool { return s.isListening && !s.isClosed }

// Backlog returns the number of connections that wait for TryAccept.
func (s *socket) Backlog() int { return len(s.backlog) }

// HasLocalReceiver reports whether this machine has a socket for the datagrams of a connected one.
func (s *socket) HasLocalReceiver() bool {
	return slices.ContainsFunc(s.kernel.listeners, func(l *socket) bool {
		return l.local.protocol == udp && l.local.port == s.remote.port && (!l.isConnected || l.remote.port == s.local.port)
	})
}

// Disconnect lets a UDP socket take datagrams from anybody again.
func (s *socket) Disconnect() { s.remote, s.isConnected = address{}, false }

// DropStrangers drops a datagram that has just arrived, if the socket is connected to another than its sender.
func (s *socket) DropStrangers() {
	if last := len(s.datagrams) - 1; last >= 0 && s.isConnected {
		if from := s.datagrams[last].remote; from.port != s.remote.port || canonical(from.ip) != canonical(s.remote.ip) {
			s.datagrams = s.datagrams[:last]
		}
	}
}

// State returns the state of a TCP socket, by the numbers of Linux.
func (s *socket) State() uint8 {
	const established, synSent, finWait2, closed, closeWait, listen = 1, 2, 5, 7, 8, 10
	switch {
	case !s.isKnown || s.isClosed || s.hasEnded():
		return closed
	case s.isListening:
		return listen
	case !s.isConnected:
		return synSent
	case s.hasReceivedFin:
		return closeWait
	case s.isWriteShut:
		return finWait2
	}
	return established
}

// A Flight describes the bytes that a socket has written, and that have not arrived yet.
type Flight struct {
	Bytes int64
	// Silence is the time since the peer has last been heard of.
	Silence time.Duration
	// IsStalled is set while they are sent again and again.
	IsStalled bool
}

// InFlight asks the world for the socket's Flight.
func (s *socket) InFlight() (flight Flight) {
	if s.isConnected && s.local.protocol == tcp {
		binary.Decode(link.Request(link.Network, frame{socket: s.number}.encode()), binary.LittleEndian, &flight)
	}
	return flight
}

// Answer answers a request of InFlight. Acknowledgements are not simulated, so a peer that can be reached has just been heard of.
func (n *Network) Answer(server int, request []byte) []byte {
	var flight Flight
	if e := n.host(server).endpoints[decodeFrame(request).socket]; e != nil {
		for _, waiting := range e.queue {
			flight.Bytes += int64(len(waiting.frame.data))
		}
		if flight.IsStalled = e.isStalled; !e.hasRoundTrip() {
			flight.Silence = n.Now() - e.heard
		}
	}
	answer, _ := binary.Append(nil, binary.LittleEndian, flight) // which has a fixed size
	return answer
}
