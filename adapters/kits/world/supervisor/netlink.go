// This file simulates the netlink socket by which a traced program lists its machine's interfaces,
// addresses and routes, as getifaddrs does; see rtnetlink(7). It answers with those of the simulated
// machine (machine.go). sockets.go calls these methods.

package supervisor

import (
	"fmt"
	"slices"
	"syscall"
)

// A routing is the endpoint of such a socket. The interfaces never change, so it only answers requests.
type routing struct {
	socket *socket
	unread []byte
}

func (*routing) bind(*thread, syscall.Sockaddr) syscall.Errno    { return 0 }
func (*routing) connect(*thread, syscall.Sockaddr) syscall.Errno { return 0 }
func (*routing) listen(*thread) syscall.Errno                    { return syscall.EOPNOTSUPP }
func (*routing) accept() (*socket, syscall.Errno)                { return nil, syscall.EOPNOTSUPP }
func (*routing) shutdown(int) syscall.Errno                      { return syscall.EOPNOTSUPP }
func (*routing) isListening() bool                               { return false }
func (*routing) takeError() syscall.Errno                        { return 0 }
func (*routing) close()                                          {}
func (r *routing) available() int                                { return len(r.unread) }
func (r *routing) events() uint32                                { return pollOut | when(len(r.unread) > 0, pollIn) }

func (*routing) addresses() (local, remote syscall.Sockaddr) {
	return &syscall.SockaddrNetlink{}, &syscall.SockaddrNetlink{}
}

func (r *routing) receive(data []byte, isPeek bool) (got delivery, errno syscall.Errno) {
	if len(r.unread) == 0 {
		return got, syscall.EAGAIN
	}
	if got = (delivery{envelope{address: &syscall.SockaddrNetlink{}}, copy(data, r.unread), len(r.unread)}); !isPeek {
		r.unread = nil
	}
	return got, 0
}

// send queues the whole answer to a request for all links, addresses or routes.
func (r *routing) send(_ *thread, request []byte, _ envelope) (int, syscall.Errno) {
	require(len(request) > syscall.SizeofNlMsghdr, syscall.EINVAL)
	// A struct nlmsghdr has its type at byte 4, its flags at 6, and its sequence number at 8.
	kind, family := order.Uint16(request[4:]), request[syscall.SizeofNlMsghdr]
	isKnown := kind == syscall.RTM_GETLINK || kind == syscall.RTM_GETADDR || kind == syscall.RTM_GETROUTE
	if !isKnown || order.Uint16(request[6:])&syscall.NLM_F_DUMP == 0 {
		decline(fmt.Sprint("netlink request ", kind), syscall.EOPNOTSUPP)
	}
	add := func(kind uint16, parts ...[]byte) {
		body := slices.Concat(parts...)
		header := syscall.NlMsghdr{Len: uint32(syscall.SizeofNlMsghdr + len(body)), Type: kind, Flags: syscall.NLM_F_MULTI, Seq: order.Uint32(request[8:])}
		r.unread = slices.Concat(r.unread, bytesOf(header), body)
	}
	// An attribute is its length, its type and its value, padded to a multiple of 4 bytes.
	attribute := func(kind uint16, value []byte) []byte {
		return slices.Concat(bytesOf(uint16(4+len(value)), kind), value, make([]byte, -len(value)&3))
	}
	for i, d := range devices() {
		switch name := []byte(d.name + "\x00"); {
		case kind == syscall.RTM_GETLINK:
			add(syscall.RTM_NEWLINK, bytesOf(syscall.IfInfomsg{Type: syscall.ARPHRD_ETHER, Index: int32(i + 1), Flags: d.flags}), attribute(syscall.IFLA_IFNAME, name),
				attribute(syscall.IFLA_MTU, bytesOf[int32](largestPacket)), attribute(syscall.IFLA_ADDRESS, d.hardware()))
		case family == syscall.AF_INET6: // the interfaces have no such address
		case kind == syscall.RTM_GETADDR:
			add(syscall.RTM_NEWADDR, bytesOf(syscall.IfAddrmsg{Family: syscall.AF_INET, Prefixlen: d.prefixLength, Index: uint32(i + 1)}),
				attribute(syscall.IFA_ADDRESS, d.address), attribute(syscall.IFA_LOCAL, d.address), attribute(syscall.IFA_LABEL, name))
		case d.flags&syscall.IFF_LOOPBACK == 0: // only the peers can be reached, so there is no default route
			route := syscall.RtMsg{
				Family: syscall.AF_INET, Dst_len: d.prefixLength, Table: syscall.RT_TABLE_MAIN,
				Protocol: syscall.RTPROT_KERNEL, Scope: syscall.RT_SCOPE_LINK, Type: syscall.RTN_UNICAST,
			}
			subnet := make([]byte, len(d.address))
			copy(subnet[:d.prefixLength/8], d.address)
			add(syscall.RTM_NEWROUTE, bytesOf(route), attribute(syscall.RTA_DST, subnet),
				attribute(syscall.RTA_PREFSRC, d.address), attribute(syscall.RTA_OIF, bytesOf(int32(i+1))))
		}
	}
	add(syscall.NLMSG_DONE, make([]byte, 4))
	r.socket.wake()
	return len(request), 0
}
