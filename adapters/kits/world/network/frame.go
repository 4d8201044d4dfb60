// Package network is the servers' network, in memory: TCP, UDP and Unix stream sockets.
//
// It has two halves. In a server's process, Install puts sockets behind the types of package net;
// they hold the received bytes, and give the errors of Linux. In the world, a Network carries the
// bytes between the servers, and applies the faults. The halves exchange frames.
package network

import (
	"encoding/binary"
	"net/netip"
)

type frameKind byte

const (
	// From a server to the world.
	listenFrame  frameKind = iota // number: 1 if the program has asked for port 0
	connectFrame                  // data: for a host that may be outside the cluster, the error message
	closeFrame                    // number: 1 if the peer gets a reset
	optionFrame                   // number: the value; data: the option

	// From the world to a server.
	connectedFrame
	incomingFrame // number: the listener
	errorFrame    // number: the errno
	buffersFrame  // number: the first size of the send buffer; data: not empty if the peer is another host

	// In both directions.
	dataFrame
	finFrame
	windowFrame // number: how many bytes the receiver has read since its last such frame
	datagramFrame
)

// A frame is an event of one socket. A server gives its sockets odd numbers, and the world gives
// even numbers to the connections that a server accepts.
type frame struct {
	kind          frameKind
	socket        int
	number        int64
	local, remote address
	data          []byte
}

func (kind frameKind) hasAddresses() bool {
	return kind == listenFrame || kind == connectFrame || kind == incomingFrame || kind == datagramFrame
}

func (f frame) encode() []byte {
	out := append(make([]byte, 0, 16+len(f.data)), byte(f.kind))
	out = binary.AppendVarint(binary.AppendVarint(out, int64(f.socket)), f.number)
	if f.kind.hasAddresses() {
		for _, a := range [...]address{f.local, f.remote} {
			name := a.ip.AsSlice()
			if a.protocol == unix {
				name = []byte(a.path)
			}
			out = binary.AppendVarint(append(out, byte(a.protocol)), int64(a.port))
			out = append(binary.AppendVarint(out, int64(len(name))), name...)
		}
	}
	return append(out, f.data...)
}

func decodeFrame(in []byte) frame {
	take := func(count int64) []byte {
		taken := in[:count]
		in = in[count:]
		return taken
	}
	number := func() int64 {
		value, size := binary.Varint(in)
		in = in[size:]
		return value
	}
	f := frame{kind: frameKind(take(1)[0]), socket: int(number()), number: number()}
	if f.kind.hasAddresses() {
		for _, a := range [...]*address{&f.local, &f.remote} {
			a.protocol, a.port = protocol(take(1)[0]), int(number())
			if name := take(number()); a.protocol == unix {
				a.path = string(name)
			} else {
				a.ip, _ = netip.AddrFromSlice(name)
			}
		}
	}
	f.data = in
	return f
}

// An option is a socket option that decides when a silent connection ends.
type option byte

const (
	keepAlive    option = iota // 0 or 1
	keepIdle                   // in seconds
	keepInterval               // in seconds
	keepCount
	userTimeout // in milliseconds; 0 is the default
	optionCount
)

// defaultOptions are those of Linux.
var defaultOptions = [optionCount]int64{keepIdle: 7200, keepInterval: 75, keepCount: 9}
