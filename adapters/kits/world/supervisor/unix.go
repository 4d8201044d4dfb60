// This file simulates the Unix sockets between the traced processes of one server's machine; see
// unix(7). No fault hits them, and what is written has arrived at once. sockets.go calls these
// methods.

package supervisor

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"syscall"
)

// A unix is the endpoint of a Unix socket.
type unix struct {
	socket *socket
	// name is its address as the program has given it.
	name string
	peer *unix
	// peerID is the process at the other end, or for a listener its own.
	peerID  int
	backlog []*socket
	packets []packet
	// unread counts the bytes in packets.
	unread int
	err    syscall.Errno

	listens, isReadShut, isWriteShut, isClosed bool
}

// A packet is the unread part of one write.
type packet struct {
	envelope
	data []byte
}

// A unixName is an abstract name, or the file of a socket.
type unixName struct {
	abstract string
	fileID
}

// unixSockets has the bound sockets.
var unixSockets = map[unixName]*unix{}

func isAbstract(name string) bool { return strings.HasPrefix(name, "\x00") }

func newUnix(s *socket) *unix {
	require(s.isStream() || s.kind == syscall.SOCK_DGRAM || s.kind == syscall.SOCK_SEQPACKET, syscall.ESOCKTNOSUPPORT)
	u := &unix{socket: s}
	s.endpoint = u
	return u
}

func (u *unix) isDatagram() bool  { return u.socket.kind == syscall.SOCK_DGRAM }
func (u *unix) isListening() bool { return u.listens }

func nameIn(address syscall.Sockaddr) string {
	given, isUnix := address.(*syscall.SockaddrUnix)
	require(isUnix, syscall.EINVAL)
	return given.Name
}

func (t *thread) unixName(name string) unixName {
	if isAbstract(name) {
		return unixName{abstract: name}
	}
	return unixName{fileID: idOf(t.statusOf(t.locate(workingDir, name), 0))}
}

// find returns the socket with an address.
func (u *unix) find(t *thread, address syscall.Sockaddr) *unix {
	found := unixSockets[t.unixName(nameIn(address))]
	require(found != nil && !found.isClosed, syscall.ECONNREFUSED)
	require(found.socket.kind == u.socket.kind, syscall.EPROTOTYPE)
	return found
}

func (u *unix) bind(t *thread, local syscall.Sockaddr) syscall.Errno {
	name := nameIn(local)
	require(u.name == "", syscall.EINVAL)
	// Without a name, Linux chooses an abstract one of five hex digits.
	if name == "" {
		name = fmt.Sprintf("\x00%05x", len(unixSockets))
	}
	if isAbstract(name) {
		other := unixSockets[t.unixName(name)]
		require(other == nil || other.isClosed, syscall.EADDRINUSE)
	} else {
		result := t.makeNode(t.locate(workingDir, name), syscall.S_IFSOCK|0o777)
		require(result != failure(syscall.EEXIST), syscall.EADDRINUSE)
		succeeded(result)
	}
	u.name, unixSockets[t.unixName(name)] = name, u
	return 0
}

func (u *unix) listen(t *thread) syscall.Errno {
	require(u.name != "" && u.peer == nil, syscall.EINVAL)
	u.listens, u.peerID = true, t.process.id
	return 0
}

func (u *unix) connect(t *thread, remote syscall.Sockaddr) syscall.Errno {
	if u.isDatagram() {
		if u.peer = nil; remote != nil {
			u.peer = u.find(t, remote)
		}
		return 0
	}
	listener := u.find(t, remote)
	require(listener.listens && !listener.isReadShut, syscall.ECONNREFUSED)
	require(u.peer == nil, syscall.EISCONN)
	require(!u.listens, syscall.EINVAL)
	// The listener's end of the connection exists at once, and waits in the backlog for an accept.
	other := newUnix(newSocket(syscall.AF_UNIX, u.socket.kind))
	other.name, other.peer, other.peerID = listener.name, u, t.process.id
	u.peer, u.peerID = other, listener.peerID
	listener.backlog = append(listener.backlog, other.socket)
	listener.socket.wake()
	u.socket.wake()
	return 0
}

func (u *unix) accept() (accepted *socket, errno syscall.Errno) {
	switch {
	case len(u.backlog) > 0:
		accepted, u.backlog = u.backlog[0], u.backlog[1:]
		return accepted, 0
	case !u.listens || u.isReadShut:
		return nil, syscall.EINVAL
	}
	return nil, syscall.EAGAIN
}

func (u *unix) receive(data []byte, isPeek bool) (got delivery, errno syscall.Errno) {
	isStream := u.socket.isStream()
	switch {
	case u.peer == nil && isStream:
		return got, syscall.EINVAL
	case u.peer == nil && !u.isDatagram():
		return got, syscall.ENOTCONN
	case u.err != 0 && (!isStream || len(u.packets) == 0):
		return got, u.takeError()
	// No bytes without an error are the end of the stream.
	case len(u.packets) == 0:
		return got, syscall.Errno(when(!u.isReadShut || u.isDatagram(), int(syscall.EAGAIN)))
	}
	// A read of a stream ends with the first packet that has files.
	rest := u.packets
	for isDone := false; !isDone; isDone = !isStream || got.files != nil || got.count == len(data) || len(rest) == 0 {
		first := &rest[0]
		count := copy(data[got.count:], first.data)
		got.envelope, got.count, got.length = first.envelope, got.count+count, when(!isStream, len(first.data))
		if isPeek {
			retainAll(first.files)
		} else if first.files = nil; isStream && count < len(first.data) {
			first.data = first.data[count:]
			break
		}
		rest = rest[1:]
	}
	if !isPeek {
		u.packets, u.unread = rest, u.unread-max(got.count, got.length)
		if changed(); u.peer != nil {
			u.peer.socket.wake()
		}
	}
	return got, 0
}

// room returns the number of bytes that fit into the buffer for a receiver.
func (u *unix) room(receiver *unix) int { return u.socket.value(sendBuffer) - receiver.unread }

func (u *unix) send(t *thread, data []byte, with envelope) (int, syscall.Errno) {
	receiver, isStream := u.peer, u.socket.isStream()
	if with.address != nil && u.isDatagram() {
		receiver = u.find(t, with.address)
	}
	switch {
	case u.err != 0 && !isStream:
		return 0, u.takeError()
	case receiver == nil:
		return 0, syscall.ENOTCONN
	case u.isWriteShut:
		return 0, syscall.EPIPE
	case receiver.isClosed && u.isDatagram():
		u.peer = nil
		u.discard()
		return 0, syscall.ECONNREFUSED
	case receiver.isReadShut:
		return 0, syscall.EPIPE
	case isStream && len(data) == 0:
		return 0, 0
	case !isStream && len(data) > u.socket.value(sendBuffer):
		return 0, syscall.EMSGSIZE
	case u.room(receiver) <= 0 && receiver == u.peer: // poll cannot tell of another receiver, whose buffer so has no limit
		return 0, syscall.EAGAIN
	case isStream:
		data = data[:min(len(data), u.room(receiver))]
	}
	sent := packet{envelope{files: with.files}, bytes.Clone(data)}
	if retainAll(with.files); u.name != "" {
		sent.address = &syscall.SockaddrUnix{Name: u.name}
	}
	receiver.packets, receiver.unread = append(receiver.packets, sent), receiver.unread+len(data)
	receiver.socket.wake()
	return len(data), 0
}

func (u *unix) shutdown(how int) syscall.Errno {
	reads, writes := how != syscall.SHUT_WR, how != syscall.SHUT_RD
	u.isReadShut, u.isWriteShut = u.isReadShut || reads, u.isWriteShut || writes
	if peer := u.peer; peer != nil && !u.isDatagram() {
		peer.isReadShut, peer.isWriteShut = peer.isReadShut || writes, peer.isWriteShut || reads
		peer.socket.wake()
	}
	u.socket.wake()
	return 0
}

func (u *unix) addresses() (local, remote syscall.Sockaddr) {
	if u.peer != nil {
		remote = &syscall.SockaddrUnix{Name: u.peer.name}
	}
	return &syscall.SockaddrUnix{Name: u.name}, remote
}

func (u *unix) available() int {
	if u.isDatagram() && len(u.packets) > 0 {
		return len(u.packets[0].data)
	}
	return u.unread
}

func (u *unix) takeError() (errno syscall.Errno) {
	errno, u.err = u.err, 0
	return errno
}

func (u *unix) events() uint32 {
	isNew := u.peer == nil && !u.listens && !u.isDatagram()
	// As on Linux, it is writable while at most a quarter of its buffer is in use.
	isWritable := !u.listens && (u.peer == nil || 4*u.peer.unread <= u.socket.value(sendBuffer))
	return when(len(u.packets)+len(u.backlog) > 0 || u.isReadShut, pollIn) | when(isWritable, pollOut) |
		when[uint32](u.isReadShut, syscall.EPOLLRDHUP) | when[uint32](u.err != 0, syscall.EPOLLERR) |
		when[uint32](isNew || u.isReadShut && u.isWriteShut, syscall.EPOLLHUP)
}

// discard drops the unread packets.
func (u *unix) discard() {
	unread := u.packets
	u.packets, u.unread = nil, 0
	for _, each := range unread {
		releaseAll(each.files)
	}
}

func (u *unix) close() {
	// A close with unread bytes resets the connection.
	if u.peer != nil && !u.isDatagram() && len(u.packets) > 0 {
		u.peer.err = syscall.ECONNRESET
	}
	u.isClosed = true
	u.discard()
	u.shutdown(syscall.SHUT_RDWR)
	for waiting := range slices.Values(u.backlog) {
		waiting.endpoint.(*unix).peer.err = syscall.ECONNRESET
		waiting.close()
	}
}

func init() {
	// socketpair(family, kind|flags, protocol, *fds)
	on("socketpair", func(t *thread, a args) int64 {
		first, second := newUnix(newSocket(syscall.AF_UNIX, a.int(1)&socketKind)), newUnix(newSocket(syscall.AF_UNIX, a.int(1)&socketKind))
		first.peer, first.peerID, second.peer, second.peerID = second, t.process.id, first, t.process.id
		put(t.process, a[3], int32(t.installSocket(first.socket, a[1])), int32(t.installSocket(second.socket, a[1])))
		return 0
	})
}
