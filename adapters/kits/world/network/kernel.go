// This file is the part of a server's simulated kernel that lives in its process: the table of its
// sockets, the choice of free ports, and the lookup of host names. It passes each frame that arrives
// from the simulated network (network.go) to its socket.

package network

import (
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"

	"raftref/goroutines/scheduler"
)

// A kernel is the table of sockets in a server's process.
type kernel struct {
	identity
	send      func(frame []byte)
	sockets   map[int]*socket
	listeners []*socket
	opened    int
	names     map[netip.Addr]string // of the hosts that were looked up
}

// An identity is what a server's process is told at its start.
type identity struct {
	Index int // among the servers; it keeps their ports apart
	OwnIP netip.Addr
	Known []netip.Addr // the declared IPs of all servers
}

// Settings returns the start message of a server's process, for link's channel Network.
func (n *Network) Settings(server int) []byte {
	h := n.host(server)
	id := identity{Index: slices.Index(n.hosts, h), OwnIP: h.declared.ip}
	if id.OwnIP.IsLoopback() || !id.OwnIP.Is4() {
		id.OwnIP = netip.AddrFrom4([4]byte{10, 0, 0, byte(id.Index + 1)})
	}
	for _, other := range n.hosts {
		id.Known = append(id.Known, other.declared.ip)
	}
	text, _ := json.Marshal(id)
	return text
}

func newKernel(send func([]byte)) *kernel {
	return &kernel{send: send, sockets: map[int]*socket{}, names: map[netip.Addr]string{}}
}

// open returns a new socket, or nil if sockets of that kind are not simulated.
func (k *kernel) open(family, sotype int) *socket {
	// The numbers are odd, since the network gives even ones to accepted connections.
	s := &socket{kernel: k, number: 2*k.opened + 1, family: family, options: defaultOptions}
	switch {
	case family == syscall.AF_UNIX && (sotype == syscall.SOCK_STREAM || sotype == syscall.SOCK_DGRAM):
		s.local.protocol, s.isUnixgram = unix, sotype == syscall.SOCK_DGRAM
	case sotype == syscall.SOCK_DGRAM:
		s.local.protocol = udp
	case sotype != syscall.SOCK_STREAM:
		return nil
	}
	k.opened++
	k.sockets[s.number] = s
	return s
}

func (k *kernel) forget(s *socket) {
	delete(k.sockets, s.number)
	if s.isListening {
		k.listeners = slices.DeleteFunc(k.listeners, func(l *socket) bool { return l == s })
	}
}

// input takes a frame from the world. Its socket may have been closed since.
func (k *kernel) input(data []byte) {
	f := decodeFrame(data)
	if f.kind != incomingFrame {
		if s := k.sockets[f.socket]; s != nil {
			s.input(f)
		}
		return
	}
	s := &socket{kernel: k, number: f.socket, local: f.local, remote: f.remote, options: defaultOptions}
	s.isKnown, s.isConnected = true, true
	// The frame brings a new connection, and names its listener. If that is closed, the peer gets a
	// reset.
	if l := k.sockets[int(f.number)]; l != nil {
		k.sockets[s.number], s.family, l.backlog = s, l.family, append(l.backlog, s)
		s.buffers.asked = l.buffers.asked
		l.wake()
	} else {
		s.close(true)
	}
}

// isInUse reports whether a listener keeps a socket from an address.
func (k *kernel) isInUse(a address, by *socket) bool {
	return slices.ContainsFunc(k.listeners, func(l *socket) bool {
		b := l.local
		areApart := a.ip.Is4() && l.isOnlyIPv6 || b.ip.Is4() && by.isOnlyIPv6
		return a.protocol == b.protocol && a.path == b.path && a.port == b.port && !(by.sharesPort && l.sharesPort) && !areApart &&
			(a.ip == b.ip || a.ip.IsUnspecified() || b.ip.IsUnspecified())
	})
}

// freePort returns a port for a listener on port 0. Each life of a server gets the same ones.
func (k *kernel) freePort(a address) int {
	for a.port = 33000 + k.Index%32*200; k.isInUse(a, &socket{}); {
		a.port++
	}
	return a.port
}

// ephemeralPort returns a port for an outgoing connection, from a range of 2000 for each server.
func (k *kernel) ephemeralPort() int { return 40000 + k.Index%12*2000 + k.opened%2000 }

func (k *kernel) sourceFor(remote address) netip.Addr {
	if remote.ip.IsLoopback() {
		return remote.ip
	}
	return k.OwnIP
}

func (k *kernel) Lookup(host string) net.IP {
	ip := ipOf(host)
	k.names[ip] = strings.TrimSuffix(host, ".")
	return net.IP(ip.AsSlice()).To16()
}

func (k *kernel) IP() net.IP { return net.IP(k.OwnIP.AsSlice()).To16() }

// refusalOf returns the error message for a connection to a public IP or to a name with a domain,
// unless it is a server's. The world drops the message if a server listens there.
func (k *kernel) refusalOf(remote address) []byte {
	name, hasName := k.names[remote.ip]
	if remote.protocol == unix || remote.ip.IsLoopback() || slices.Contains(k.Known, remote.ip) ||
		remote.ip.IsPrivate() && !strings.Contains(name, ".") {
		return nil
	}
	target := remote.String()
	if hasName {
		target = fmt.Sprintf("%s:%d", name, remote.port)
	}
	stack := scheduler.Stack()
	if at := slices.IndexFunc(stack, scheduler.Frame.IsUsers); at >= 0 {
		target += fmt.Sprintf(" (%s:%d)", stack[at].File, stack[at].Line)
	}
	return fmt.Appendf(nil, "it connects to %s, which is outside the cluster, and no real socket is opened", target)
}

func (s *socket) Addresses() (local, remote syscall.Sockaddr) {
	if s.isConnected {
		remote = s.remote.sockaddr(s.family)
	}
	return s.local.sockaddr(s.family), remote
}

func addressOf(p protocol, socketAddress syscall.Sockaddr) address {
	switch a := socketAddress.(type) {
	case *syscall.SockaddrInet4:
		return address{protocol: p, ip: netip.AddrFrom4(a.Addr), port: a.Port}
	case *syscall.SockaddrInet6:
		return address{protocol: p, ip: netip.AddrFrom16(a.Addr).Unmap(), port: a.Port}
	case *syscall.SockaddrUnix:
		return address{protocol: p, path: a.Name}
	}
	if p == unix {
		return address{protocol: p, path: "@"}
	}
	return address{protocol: p, ip: netip.IPv4Unspecified()}
}

func (a address) sockaddr(family int) syscall.Sockaddr {
	switch {
	case a.protocol == unix:
		return &syscall.SockaddrUnix{Name: a.path}
	case family == syscall.AF_INET && a.ip.Is4():
		return &syscall.SockaddrInet4{Addr: a.ip.As4(), Port: a.port}
	}
	return &syscall.SockaddrInet6{Addr: a.ip.As16(), Port: a.port}
}
