// This file implements raft.StreamLayer, the sockets below hashicorp/raft's NetworkTransport, in
// memory.
//
// The tests of that transport (parts_transports.go) run in virtual time, in which a real socket
// cannot be awaited. They also read the counts here, to find connections that are leaked or not
// reused.

package main

import (
	"bytes"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// streamLayers holds the layers that can reach each other.
type streamLayers map[raft.ServerAddress]*streamLayer

// A streamLayer is a listener and a dialer. Only one goroutine runs at a time, so it needs no lock.
type streamLayer struct {
	peers    streamLayers
	address  raft.ServerAddress
	arrivals chan net.Conn // nil stands for an error of Accept
	closed   chan struct{}
	close    func()
	// dials counts its outgoing connections, and open the ends that it has not closed.
	dials, open int
	written     []byte // by its last write
}

// listen returns a NetworkTransport at this address, and its layer.
func (all streamLayers) listen(address raft.ServerAddress, config raft.NetworkTransportConfig) (*raft.NetworkTransport, *streamLayer) {
	s := &streamLayer{peers: all, address: address, arrivals: make(chan net.Conn, 64), closed: make(chan struct{})}
	s.close = sync.OnceFunc(func() { close(s.closed) })
	all[address] = s
	config.Stream = s
	config.Logger = hclog.NewNullLogger()
	config.Timeout = time.Second
	return raft.NewNetworkTransportWithConfig(&config), s
}

func (s *streamLayer) Addr() net.Addr { return &net.UnixAddr{Name: string(s.address)} }

func (s *streamLayer) Close() error {
	delete(s.peers, s.address)
	s.close()
	return nil
}

func (s *streamLayer) Accept() (net.Conn, error) {
	Loop("Accept")
	select {
	case arrived := <-s.arrivals:
		if arrived == nil {
			return nil, errNoReply
		}
		return arrived, nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

func (s *streamLayer) Dial(address raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	peer := s.peers[address]
	if peer == nil {
		return nil, errNoReply
	}
	ours, near := net.Pipe()
	theirs, far := net.Pipe()
	go relay(near, far)
	go relay(far, near)
	s.dials++
	peer.arrivals <- peer.own(theirs)
	return s.own(ours), nil
}

// relay copies through a buffer, which a socket has and a net.Pipe lacks.
func relay(from, to net.Conn) {
	chunks := make(chan []byte, 64)
	defer close(chunks)
	go func() {
		for chunk := range chunks {
			_, _ = to.Write(chunk)
		}
		_ = to.Close()
	}()
	for buffer := make([]byte, 4096); ; {
		count, err := from.Read(buffer)
		if err != nil {
			return
		}
		chunks <- bytes.Clone(buffer[:count])
	}
}

type connection struct {
	net.Conn
	layer   *streamLayer
	release func()
}

func (s *streamLayer) own(end net.Conn) net.Conn {
	s.open++
	return connection{end, s, sync.OnceFunc(func() { s.open-- })}
}

func (c connection) Write(data []byte) (int, error) {
	c.layer.written = bytes.Clone(data)
	return c.Conn.Write(data)
}

func (c connection) Close() error {
	c.release()
	return c.Conn.Close()
}
