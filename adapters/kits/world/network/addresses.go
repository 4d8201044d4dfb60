// This file decides which simulated server a dialled address leads to. There is no DNS and no real
// interface. The adapter declares each server's address, such as 127.0.0.1:7001 or node1:7000, and
// route compares the dialled address with those, and with the ones that servers listen on.

package network

import (
	"fmt"
	"hash/fnv"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

type protocol byte

const (
	tcp protocol = iota
	udp
	unix
)

// An address has an IP and a port, or for a Unix socket a path.
type address struct {
	protocol protocol
	ip       netip.Addr
	port     int
	path     string
}

func (a address) String() string {
	if a.protocol == unix {
		return a.path
	}
	return netip.AddrPortFrom(a.ip, uint16(a.port)).String()
}

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// ipOf returns the IP of a host. Every name has one, which all processes compute alike.
func ipOf(host string) netip.Addr {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().WithZone("")
	}
	name := strings.TrimSuffix(strings.ToLower(host), ".")
	if name == "" || name == "localhost" {
		return loopback
	}
	hash := fnv.New32a()
	hash.Write([]byte(name))
	sum := hash.Sum32()
	return netip.AddrFrom4([4]byte{10, 128 | byte(sum>>16), byte(sum >> 8), byte(sum)})
}

// canonical returns one IP for all that mean "this host".
func canonical(ip netip.Addr) netip.Addr {
	if ip.IsUnspecified() || ip == netip.IPv6Loopback() {
		return loopback
	}
	return ip
}

// parseDeclared reads the address that the adapter gives a server: host:port, a URL or a bare host.
func parseDeclared(text string) address {
	host, port := splitDeclared(text)
	number, _ := strconv.Atoi(port)
	return address{ip: canonical(ipOf(host)), port: number}
}

func splitDeclared(text string) (host, port string) {
	if _, rest, isURL := strings.Cut(text, "://"); isURL {
		text, _, _ = strings.Cut(rest, "/")
	}
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		return text, ""
	}
	return host, port
}

// HostName returns the name of a server's machine: the one in its address, if no other has that.
func (n *Network) HostName(server int) string {
	name, _ := splitDeclared(n.Addresses[server])
	ip := n.host(server).declared.ip
	isShared := len(n.hostsWith(func(h *host) bool { return h.declared.ip == ip })) > 1
	if net.ParseIP(name) != nil || ip == loopback || isShared {
		return fmt.Sprint("server", server)
	}
	return name
}

// A listener is a listening socket, or a bound UDP socket.
type listener struct {
	address
	socket    int
	isAnyPort bool
}

// route returns the host to which a server's packets for an address go, or nil if there is none.
//
// The servers of one Raft differ by port, and those of another by host. So the declared addresses
// decide first, and then the addresses on which the servers have listened, in any life.
func (n *Network) route(from *host, to address) *host {
	to.ip = canonical(to.ip)
	hasIP := n.hostsWith(func(h *host) bool { return h.declared.ip == to.ip })
	// A loopback address that nobody has declared is the own host. Any other IP may name one
	// server.
	if to.protocol != unix {
		if to.ip == loopback && len(hasIP) == 0 {
			return from
		}
		if to.ip != loopback && len(hasIP) == 1 {
			return hasIP[0]
		}
	}
	// From the most exact test to the loosest: the declared address, one that was listened on, the
	// declared port, and a port that was listened on.
	for _, fits := range [...]func(*host) bool{
		func(h *host) bool { return h.declared.ip == to.ip && h.declared.port == to.port },
		func(h *host) bool { return slices.Contains(h.bound, to) },
		func(h *host) bool { return to.protocol != unix && h.declared.port == to.port },
		func(h *host) bool {
			return to.protocol != unix &&
				slices.ContainsFunc(h.bound, func(a address) bool { return a.port == to.port })
		},
	} {
		switch found := n.hostsWith(fits); {
		case len(found) == 1:
			return found[0]
		case len(found) > 1 && (to.protocol == unix || to.ip == loopback):
			return from
		case len(found) > 1:
			n.Refuse(from.server, fmt.Sprintf("it connects to %s, which may be server %d or server %d",
				to, found[0].server, found[1].server))
			return nil
		}
	}
	return nil
}

func (n *Network) hostsWith(fits func(*host) bool) (found []*host) {
	for _, h := range n.hosts {
		if fits(h) {
			found = append(found, h)
		}
	}
	return found
}

// listenerFor returns the socket that takes packets for an address. The best has the same IP, the
// next all IPs of that version, and the next the same port.
// A socket on port 0 stands in for the server's declared port, so that the
// servers need not tell each other their ports.
func (h *host) listenerFor(to address) (found listener, ok bool) {
	best := 0
	for _, l := range h.listeners {
		rank := 0
		switch {
		case l.protocol != to.protocol || l.path != to.path:
		case l.port == to.port && l.ip == to.ip:
			rank = 4
		case l.port == to.port && l.ip.IsUnspecified() && l.ip.Is4() == to.ip.Is4():
			rank = 3
		case l.port == to.port:
			rank = 2
		case l.isAnyPort && to.port == h.declared.port:
			rank = 1
		}
		if rank > best {
			found, best = l, rank
		}
	}
	return found, best > 0
}

// Unreached returns the addresses that servers have dialled, and on which no server has ever listened.
func (n *Network) Unreached() (addresses []string) {
	for a, isReached := range n.dialled {
		isListening := func(h *host) bool { _, ok := h.listenerFor(a); return ok }
		if !isReached && !slices.ContainsFunc(n.hosts, isListening) {
			addresses = append(addresses, a.String())
		}
	}
	slices.Sort(addresses)
	return addresses
}

// HasFailedToDial reports whether a server's latest connection to another has never carried data.
func (n *Network) HasFailedToDial(from, to int) bool {
	c := n.host(from).latest[n.host(to)]
	return c != nil && !c.hasData
}

// NotRedialled returns the pairs of running servers whose connection has broken, unless any server has
// ever dialled again after that. Such a Raft leaves it to its caller to connect the servers.
func (n *Network) NotRedialled() (pairs []string) {
	for _, from := range n.hosts {
		for _, to := range n.hosts {
			if c := from.latest[to]; c != nil && c.isBroken && from != to && from.life != 0 && !n.hasRedialled {
				pairs = append(pairs, fmt.Sprintf("%d to %d", from.server, to.server))
			}
		}
	}
	return pairs
}
