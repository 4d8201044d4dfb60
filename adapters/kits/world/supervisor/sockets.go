// This file serves a traced program's system calls on sockets, such as connect, accept4 and recvmsg.
// It reads their arguments from the program's memory, and does the waiting. The rest depends on the
// socket's family, behind the interface endpoint: see inet.go, unix.go and netlink.go.

package supervisor

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"raftref/goroutines/scheduler"
)

const (
	// socketKind covers the kind in the second argument of socket(2).
	socketKind = 0xf
	// multipathTCP falls back on TCP by itself.
	multipathTCP = 262
	// withoutCopy is MSG_ZEROCOPY, which Linux ignores without SO_ZEROCOPY.
	withoutCopy = 0x4000000
	// pollEnd says that no more bytes will arrive.
	pollEnd = syscall.EPOLLRDHUP | pollFailed
)

// An endpoint is the part of a socket that depends on its family. No method blocks.
type endpoint interface {
	bind(t *thread, local syscall.Sockaddr) syscall.Errno
	listen(t *thread) syscall.Errno
	// connect returns EINPROGRESS or EALREADY until the socket has an event. A nil address dissolves the association.
	connect(t *thread, remote syscall.Sockaddr) syscall.Errno
	accept() (*socket, syscall.Errno)
	receive(data []byte, isPeek bool) (delivery, syscall.Errno)
	// send takes the receiver and the passed files from an envelope.
	send(t *thread, data []byte, with envelope) (int, syscall.Errno)
	shutdown(how int) syscall.Errno
	// addresses returns nil for the peer unless there is one.
	addresses() (local, remote syscall.Sockaddr)
	// available returns the number of bytes that the next read can get.
	available() int
	isListening() bool
	takeError() syscall.Errno
	events() uint32
	close()
}

// An envelope has the address of the other side of a message, and the files that it passes; see unix(7).
type envelope struct {
	address syscall.Sockaddr
	files   []*file
}

// A delivery is the result of a read. The reader must release its files.
type delivery struct {
	envelope
	// count bytes were read, of a datagram with this length.
	count, length int
}

// A socket is an endpoint with its options. Its reads and writes are receiveFrom and sendTo.
type socket struct {
	silence
	endpoint     endpoint
	family, kind int
	own          *file
	// options has the values that the program has set.
	options map[option][]byte
}

func newSocket(family, kind int) *socket {
	s := &socket{family: family, kind: kind, options: map[option][]byte{}}
	s.own = &file{stream: s, isStream: true, flags: syscall.O_RDWR}
	return s
}

func (s *socket) close()         { s.endpoint.close() }
func (s *socket) isStream() bool { return s.kind == syscall.SOCK_STREAM }

func (s *socket) events() uint32 {
	events := s.endpoint.events()
	// An open TCP connection is not readable with fewer bytes than SO_RCVLOWAT.
	if count := s.endpoint.available(); count > 0 && events&pollEnd == 0 && s.protocol() == syscall.IPPROTO_TCP && count < s.value(leastToRead) {
		return events &^ pollIn
	}
	return events
}

// wake tells the waiting threads that the socket may have become ready.
func (s *socket) wake() {
	s.own.edges++
	changed()
}

func (p *process) installSocket(s *socket, flags uint64) int64 {
	s.own.flags |= int(flags & syscall.O_NONBLOCK)
	return p.install(s.own, 0, flags&syscall.O_CLOEXEC != 0)
}

func (p *process) socket(number int) *socket { return streamOf[*socket](p, number, syscall.ENOTSOCK) }

// address returns a struct sockaddr, or nil for a null pointer or AF_UNSPEC. An abstract name begins with a null byte.
func (p *process) address(at, size uint64) syscall.Sockaddr {
	if at == 0 || uint32(size) == 0 {
		return nil
	}
	data := getAll[byte](p, at, uint64(uint32(size)))
	require(len(data) >= 2, syscall.EINVAL)
	switch order.Uint16(data) {
	case syscall.AF_UNSPEC:
		return nil
	case syscall.AF_INET:
		require(len(data) >= syscall.SizeofSockaddrInet4, syscall.EINVAL)
		return &syscall.SockaddrInet4{Port: int(binary.BigEndian.Uint16(data[2:])), Addr: [4]byte(data[4:])}
	case syscall.AF_INET6:
		require(len(data) >= syscall.SizeofSockaddrInet6-4, syscall.EINVAL) // the scope may be missing
		return &syscall.SockaddrInet6{Port: int(binary.BigEndian.Uint16(data[2:])), Addr: [16]byte(data[8:])}
	case syscall.AF_NETLINK:
		return &syscall.SockaddrNetlink{}
	case syscall.AF_UNIX:
		name := string(data[2:])
		if !isAbstract(name) {
			name, _, _ = strings.Cut(name, "\x00")
		}
		return &syscall.SockaddrUnix{Name: name}
	}
	panic(syscall.EAFNOSUPPORT)
}

// putAddress stores as much of a struct sockaddr as the size at an address allows, and then its whole size there.
func (p *process) putAddress(at, sizeAt uint64, address syscall.Sockaddr) {
	if at == 0 {
		return
	}
	var data []byte
	withPort := func(family uint16, port int) []byte {
		return binary.BigEndian.AppendUint16(bytesOf(family), uint16(port))
	}
	switch given := address.(type) {
	case *syscall.SockaddrInet4:
		data = append(append(withPort(syscall.AF_INET, given.Port), given.Addr[:]...), make([]byte, 8)...)
	case *syscall.SockaddrInet6:
		data = append(append(append(withPort(syscall.AF_INET6, given.Port), 0, 0, 0, 0), given.Addr[:]...), 0, 0, 0, 0)
	case *syscall.SockaddrNetlink:
		data = bytesOf(syscall.RawSockaddrNetlink{Family: syscall.AF_NETLINK})
	case *syscall.SockaddrUnix:
		if data = append(bytesOf(uint16(syscall.AF_UNIX)), given.Name...); given.Name != "" && !isAbstract(given.Name) {
			data = append(data, 0)
		}
	}
	p.putSized(at, sizeAt, data)
	put(p, sizeAt, int32(len(data)))
}

// putSized stores as many bytes as the size at an address allows, and then their number there.
func (p *process) putSized(at, sizeAt uint64, data []byte) {
	data = data[:min(uint32(len(data)), get[uint32](p, sizeAt))]
	p.poke(at, data)
	put(p, sizeAt, int32(len(data)))
}

// openSocket serves socket(family, kind|flags, protocol).
func openSocket(t *thread, a args) int64 {
	s, protocol := newSocket(a.int(0), a.int(1)&socketKind), a.int(2)
	switch {
	case s.family == syscall.AF_NETLINK && protocol == syscall.NETLINK_ROUTE:
		s.endpoint = &routing{socket: s}
	case s.family == syscall.AF_UNIX:
		newUnix(s)
	case s.family != syscall.AF_NETLINK && (s.isStream() || s.kind == syscall.SOCK_DGRAM):
		require(protocol == 0 || protocol == s.protocol() || protocol == multipathTCP && s.isStream(), syscall.EPROTONOSUPPORT)
		newInet(s)
	default:
		decline(fmt.Sprint(s.family, ", ", s.kind, ", ", protocol), syscall.EPROTONOSUPPORT)
	}
	return t.installSocket(s, a[1])
}

// connect serves connect(fd, *address, size). If it blocks, it asks the endpoint again for the
// outcome.
func connect(t *thread, a args) int64 {
	s, remote := t.socket(a.int(0)), t.address(a[1], a[2])
	t.pause()
	errno := s.endpoint.connect(t, remote)
	if errno != syscall.EINPROGRESS && errno != syscall.EALREADY || s.own.flags&syscall.O_NONBLOCK != 0 {
		return failure(errno)
	}
	switch t.await(deadlineAfter(cmp.Or(s.own.writeTimeout, endless)), func() bool { return s.events() != 0 }) {
	case syscall.ETIMEDOUT:
		return failure(errno)
	case syscall.EINTR:
		require(s.own.writeTimeout == 0, syscall.EINTR)
		return t.restartOrFail()
	}
	return failure(s.endpoint.connect(t, remote))
}

// accept4 serves accept4(fd, *address, *size, flags).
func accept4(t *thread, a args) int64 {
	s := t.socket(a.int(0))
	require(s.kind != syscall.SOCK_DGRAM, syscall.EOPNOTSUPP)
	t.requireFreeDescriptor()
	var accepted *socket
	if result := t.persist(s.own, pollIn, false, func() (errno syscall.Errno) {
		accepted, errno = s.endpoint.accept()
		return errno
	}); accepted == nil {
		return result
	}
	_, remote := accepted.endpoint.addresses()
	if i, isInet := accepted.endpoint.(*inet); isInet { // whose connection may be over already
		_, remote = i.Addresses()
	}
	t.putAddress(a[1], a[2], remote)
	return t.installSocket(accepted, a[3])
}

// receiveFrom is any call that reads a socket.
func (t *thread) receiveFrom(s *socket, vectors []vector, flags uint64) (got delivery, result int64) {
	require(flags&syscall.MSG_ERRQUEUE == 0, syscall.EAGAIN)
	require(flags&syscall.MSG_OOB == 0, syscall.EINVAL) // nobody can send such a byte
	data, isPeek, least := t.room(vectors), flags&syscall.MSG_PEEK != 0, 0
	// least is the number of bytes for which the call waits: SO_RCVLOWAT, or all with MSG_WAITALL.
	if s.isStream() && (!isPeek || s.family != syscall.AF_UNIX) {
		least = min(max(s.value(leastToRead), when(flags&syscall.MSG_WAITALL != 0, len(data))), len(data))
	}
	hasEnded := func() bool { return s.endpoint.events()&pollEnd != 0 }
	// A peek leaves its bytes there, so only further bytes are worth another attempt.
	isReady := func() bool {
		return hasEnded() || s.endpoint.events()&pollIn != 0 && (!isPeek || got.count == 0 || s.endpoint.available() > got.count)
	}
	mayWait := flags&syscall.MSG_DONTWAIT == 0 && s.own.flags&syscall.O_NONBLOCK == 0
	result = t.persistUntil(s.own, s.own.readTimeout, !mayWait, isReady, func() syscall.Errno {
		if got.count > 0 && s.endpoint.available() == 0 && hasEnded() { // an error is left for the next call
			return 0
		}
		done := when(!isPeek, got.count)
		next, errno := s.endpoint.receive(data[done:], isPeek)
		if errno == syscall.EAGAIN && mayWait && s.endpoint.events()&syscall.EPOLLRDHUP != 0 { // only a wait sees the end of datagrams
			return 0
		} else if errno != 0 {
			return errno
		}
		got = next
		// Wait for more if there are too few, unless passed files or the end of the stream stop the
		// read.
		if got.count += done; next.count > 0 && got.count < least && got.files == nil && !(isPeek && hasEnded()) {
			return syscall.EAGAIN
		}
		return 0
	})
	if got.count == 0 && result < 0 {
		return got, result
	}
	if got.count > 0 {
		t.idleCalls = 0
	} else if s.isStream() {
		t.hasMetEnd = true
	}
	// With MSG_TRUNC, the result is a datagram's whole length, and TCP discards the bytes.
	wantsLength := flags&syscall.MSG_TRUNC != 0
	if !wantsLength || s.protocol() != syscall.IPPROTO_TCP {
		t.scatter(vectors, data[:got.count])
	}
	return got, int64(max(got.count, when(wantsLength, got.length)))
}

// sendTo is any call that writes a socket.
func (t *thread) sendTo(s *socket, data []byte, flags uint64, with envelope) int64 {
	if flags&syscall.MSG_MORE != 0 && s.protocol() == syscall.IPPROTO_UDP { // which joins datagrams
		decline("MSG_MORE", syscall.EOPNOTSUPP)
	}
	return t.send(s.own, data, flags|when[uint64](!s.isStream(), syscall.MSG_NOSIGNAL), func(data []byte) (int, syscall.Errno) {
		count, errno := s.endpoint.send(t, data, with)
		if count > 0 {
			// The files travel with the first bytes only.
			with.files = nil
		}
		return count, errno
	})
}

// A message is a struct msghdr.
type message struct {
	name                                       uint64
	nameSize, _                                uint32
	vectors, vectorCount, control, controlSize uint64
	flags                                      int32
}

// sendmsg serves sendmsg(fd, *message, flags).
func sendmsg(t *thread, a args) int64 {
	s, m := t.socket(a.int(0)), get[message](t.process, a[1])
	with := envelope{address: t.address(m.name, uint64(m.nameSize))}
	parts, err := syscall.ParseSocketControlMessage(getAll[byte](t.process, m.control, m.controlSize))
	require(err == nil, syscall.EINVAL)
	for _, part := range parts {
		switch kind := (option{int(part.Header.Level), int(part.Header.Type)}); kind {
		case option{syscall.SOL_SOCKET, syscall.SCM_RIGHTS}:
			for number := range slices.Chunk(part.Data[:len(part.Data)&^3], 4) {
				with.files = append(with.files, t.file(int(int32(order.Uint32(number)))))
			}
		case option{syscall.IPPROTO_IP, syscall.IP_PKTINFO}, option{syscall.IPPROTO_IPV6, syscall.IPV6_PKTINFO}, // there is one way out
			option{syscall.IPPROTO_IP, syscall.IP_TOS}, option{syscall.IPPROTO_IPV6, syscall.IPV6_TCLASS}:
		default:
			decline("control message "+kind.String(), syscall.EINVAL)
		}
	}
	return t.sendTo(s, t.gather(getAll[vector](t.process, m.vectors, m.vectorCount)), a[2], with)
}

// recvmsg serves recvmsg(fd, *message, flags).
func recvmsg(t *thread, a args) int64 {
	const nameSizeAt, controlSizeAt, flagsAt = 8, 40, 48
	s, m := t.socket(a.int(0)), get[message](t.process, a[1])
	got, result := t.receiveFrom(s, getAll[vector](t.process, m.vectors, m.vectorCount), a[2])
	defer releaseAll(got.files)
	if result < 0 {
		return result
	}
	t.putAddress(m.name, a[1]+nameSizeAt, got.address)
	flags := when(got.length > got.count, syscall.MSG_TRUNC) | a.int(2)&syscall.MSG_CMSG_CLOEXEC
	control := s.destinationOf(got)
	if got.files != nil {
		// Only the files whose descriptors, of 4 bytes each, fit into the control buffer are
		// passed.
		var numbers []int
		for _, f := range got.files[:min(len(got.files), max(int(m.controlSize)-syscall.SizeofCmsghdr, 0)/4)] {
			numbers = append(numbers, int(t.install(f, 0, a[2]&syscall.MSG_CMSG_CLOEXEC != 0)))
		}
		if flags |= when(len(numbers) < len(got.files), syscall.MSG_CTRUNC); numbers != nil {
			control = syscall.UnixRights(numbers...)
		}
	} else if uint64(len(control)) > m.controlSize {
		control, flags = nil, flags|syscall.MSG_CTRUNC
	}
	control = control[:min(uint64(len(control)), m.controlSize)]
	t.poke(m.control, control)
	put(t.process, a[1]+controlSizeAt, len(control))
	put(t.process, a[1]+flagsAt, int32(flags))
	return result
}

// eachMessage serves sendmmsg or recvmmsg by the handler for one message.
// The arguments are (fd, *messages, count, flags), and for recvmmsg also *timeout.
func eachMessage(serve handler, isRead bool) handler {
	const size, lengthAt = 64, 56 // of struct mmsghdr
	return func(t *thread, a args) (count int64) {
		s, flags, deadline := t.socket(a.int(0)), a[3]&^syscall.MSG_WAITFORONE, t.deadlineAt(when(isRead, a[4]), relative)
		for at := a[1]; count < int64(uint32(a[2])); at += size {
			if count > 0 && (deadline <= scheduler.Now() || s.events()&syscall.EPOLLERR != 0) {
				break
			}
			length := t.attempt(func() int64 { return serve(t, args{a[0], at, flags}) })
			if length < 0 {
				return cmp.Or(count, length)
			}
			put(t.process, at+lengthAt, int32(length))
			flags |= when[uint64](a[3]&syscall.MSG_WAITFORONE != 0, syscall.MSG_DONTWAIT)
			if count++; !isRead && length < t.sizeOf(get[message](t.process, at)) {
				break
			}
		}
		return count
	}
}

func (t *thread) sizeOf(m message) int64 {
	return int64(len(t.room(getAll[vector](t.process, m.vectors, m.vectorCount))))
}

func init() {
	on("socket", openSocket)
	on("connect", connect)
	// bind(fd, *address, size). The server counts as started once it listens; see onListen.
	on("bind", func(t *thread, a args) int64 {
		s, local := t.socket(a.int(0)), t.address(a[1], a[2])
		errno := s.endpoint.bind(t, local)
		if errno == 0 && !t.isClient && s.protocol() == syscall.IPPROTO_UDP && addrPort(local).Port() != 0 {
			onListen() // a server may use only datagrams
		}
		return failure(errno)
	})
	on("listen", func(t *thread, a args) int64 {
		s := t.socket(a.int(0))
		require(s.kind != syscall.SOCK_DGRAM, syscall.EOPNOTSUPP)
		errno := s.endpoint.listen(t)
		if errno == 0 && !t.isClient {
			onListen()
		}
		return failure(errno)
	})
	on("accept4", accept4)
	alias("accept", "accept4", func(a args) args { return args{a[0], a[1], a[2]} })
	// recvfrom(fd, *buffer, size, flags, *address, *addressSize)
	on("recvfrom", func(t *thread, a args) int64 {
		got, result := t.receiveFrom(t.socket(a.int(0)), []vector{{a[1], a[2]}}, a[3])
		releaseAll(got.files)
		t.putAddress(when(result >= 0, a[4]), a[5], got.address)
		return result
	})
	// sendto(fd, *buffer, size, flags, *address, addressSize)
	on("sendto", func(t *thread, a args) int64 {
		return t.sendTo(t.socket(a.int(0)), t.gather([]vector{{a[1], a[2]}}), a[3], envelope{address: t.address(a[4], a[5])})
	})
	on("recvmsg", recvmsg)
	on("sendmsg", sendmsg)
	on("recvmmsg", eachMessage(recvmsg, true))
	on("sendmmsg", eachMessage(sendmsg, false))
	// shutdown(fd, how)
	on("shutdown", func(t *thread, a args) int64 {
		s := t.socket(a.int(0))
		require(uint32(a[1]) <= syscall.SHUT_RDWR, syscall.EINVAL)
		return failure(s.endpoint.shutdown(a.int(1)))
	})
	// getsockname(fd, *address, *size), and the same for getpeername
	on("getsockname", func(t *thread, a args) int64 {
		local, _ := t.socket(a.int(0)).endpoint.addresses()
		t.putAddress(a[1], a[2], local)
		return 0
	})
	on("getpeername", func(t *thread, a args) int64 {
		_, remote := t.socket(a.int(0)).endpoint.addresses()
		require(remote != nil, syscall.ENOTCONN)
		t.putAddress(a[1], a[2], remote)
		return 0
	})
}
