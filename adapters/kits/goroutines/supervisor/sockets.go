// This file hands the calls on sockets to package network.

package supervisor

import (
	"cmp"
	"encoding/binary"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"raftref/goroutines/network"
)

// A socket is a socket of package network.
type socket struct {
	*network.Socket
	family, kind int
	// options has the values that the program has set, by level and name.
	options map[[2]int]int32
}

// socketFiles has the file of each open socket.
var socketFiles = map[*network.Socket]*file{}

func (s *socket) events() uint32 { return s.Events() }

func (s *socket) read(data []byte) (int, syscall.Errno) {
	count, _, errno := s.Receive(data, false)
	return count, errno
}

func (s *socket) write(data []byte) (int, syscall.Errno) { return s.Send(data, nil) }

func (s *socket) close() {
	delete(socketFiles, s.Socket)
	s.Close()
}

func (p *process) installSocket(s *socket, flags uint64) int64 {
	s.options = map[[2]int]int32{}
	number := p.installStream(s, flags)
	socketFiles[s.Socket] = p.file(int(number))
	return number
}

func (p *process) socket(number int) *socket { return streamOf[*socket](p, number, syscall.ENOTSOCK) }

// address returns a struct sockaddr, or nil for a null pointer.
func (p *process) address(at, size uint64) syscall.Sockaddr {
	if at == 0 {
		return nil
	}
	data := getAll[byte](p, at, uint64(uint32(size)))
	require(len(data) >= 2, syscall.EINVAL)
	switch family := order.Uint16(data); {
	case family == syscall.AF_INET && len(data) >= syscall.SizeofSockaddrInet4:
		return &syscall.SockaddrInet4{Port: int(binary.BigEndian.Uint16(data[2:])), Addr: [4]byte(data[4:])}
	case family == syscall.AF_INET6 && len(data) >= syscall.SizeofSockaddrInet6:
		return &syscall.SockaddrInet6{Port: int(binary.BigEndian.Uint16(data[2:])), Addr: [16]byte(data[8:])}
	case family == syscall.AF_UNIX && (len(data) == 2 || data[2] == 0): // without a name, or with an abstract one
		return &syscall.SockaddrUnix{Name: "@" + strings.Trim(string(data[2:]), "\x00")}
	case family == syscall.AF_NETLINK:
		return &syscall.SockaddrNetlink{}
	case family == syscall.AF_UNIX:
		name, _, _ := strings.Cut(string(data[2:]), "\x00")
		if !path.IsAbs(name) {
			name = path.Join(p.dir, name)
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
		if data = bytesOf(uint16(syscall.AF_UNIX)); path.IsAbs(given.Name) {
			data = append(data, given.Name+"\x00"...)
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

func openSocket(t *thread, a args) int64 {
	family, kind := a.int(0), a.int(1)&0xf
	if family == syscall.AF_NETLINK && a.int(2) == syscall.NETLINK_ROUTE {
		return t.installStream(&routing{}, a[1])
	}
	// A kernel may lack any other family or protocol.
	require(family == syscall.AF_INET || family == syscall.AF_INET6 || family == syscall.AF_UNIX, syscall.EAFNOSUPPORT)
	require(a.int(2) == 0 || a.int(2) == syscall.IPPROTO_TCP || a.int(2) == syscall.IPPROTO_UDP, syscall.EPROTONOSUPPORT)
	opened := network.OpenSocket(family, kind)
	if opened == nil {
		t.refuse(" for a kind other than a stream or datagrams")
	}
	return t.installSocket(&socket{Socket: opened, family: family, kind: kind}, a[1])
}

func connect(t *thread, a args) int64 {
	s, remote := t.socket(a.int(0)), t.address(a[1], a[2])
	local, isLocal := remote.(*syscall.SockaddrUnix)
	if isLocal && path.IsAbs(local.Name) {
		_, err := os.Stat(local.Name)
		require(err == nil, syscall.ENOENT)
	}
	t.pause()
	errno, f := s.Dial(remote), t.file(a.int(0))
	if errno != syscall.EINPROGRESS || f.flags&syscall.O_NONBLOCK != 0 && !isLocal {
		return failure(errno)
	}
	deadline := deadlineAfter(cmp.Or(f.writeTimeout, endless))
	for errno = syscall.EINTR; errno == syscall.EINTR; t.hasSignal = false { // a signal waits for the end of the call
		errno = t.await(deadline, func() bool { return s.events() != 0 })
	}
	require(errno == 0, syscall.EINPROGRESS)
	return failure(s.TakeError())
}

func accept4(t *thread, a args) int64 {
	s := t.socket(a.int(0))
	var accepted *network.Socket
	if result := t.persist(t.file(a.int(0)), pollIn, false, func() (errno syscall.Errno) {
		accepted, errno = s.TryAccept()
		return errno
	}); accepted == nil {
		return result
	}
	_, remote := accepted.Addresses()
	t.putAddress(a[1], a[2], remote)
	return t.installSocket(&socket{Socket: accepted, family: s.family, kind: s.kind}, a[3])
}

// A message is a struct msghdr.
type message struct {
	name, nameSize, vectors, vectorCount, control, controlSize uint64
	flags                                                      int32
}

// receiveFrom is any call that reads a socket. It stores the sender's address as putAddress does, and hands over
// each file that has been passed.
func (t *thread) receiveFrom(number int, vectors []vector, flags, at, sizeAt uint64, take func(*file)) int64 {
	f := t.file(number)
	var sender syscall.Sockaddr
	require(flags&(syscall.MSG_OOB|syscall.MSG_ERRQUEUE) == 0, syscall.EAGAIN)
	result := t.receive(f, vectors, flags, func(data []byte) (count int, errno syscall.Errno) {
		switch s := f.stream.(type) {
		case *socket:
			count, sender, errno = s.Receive(data, flags&syscall.MSG_PEEK != 0)
			return count, errno
		case *routing:
			if sender = (&syscall.SockaddrNetlink{}); flags&syscall.MSG_PEEK != 0 {
				return copy(data, s.unread), 0
			}
			return s.read(data)
		case *pipe:
			return s.receive(data, flags&syscall.MSG_PEEK, take)
		}
		return 0, syscall.ENOTSOCK
	})
	t.putAddress(when(result >= 0, at), sizeAt, sender)
	return result
}

func (t *thread) sendTo(number int, vectors []vector, flags uint64, receiver syscall.Sockaddr) int64 {
	f := t.file(number)
	require(f.isStream, syscall.ENOTSOCK)
	if flags&syscall.MSG_OOB != 0 {
		t.refuse(" with MSG_OOB")
	}
	return t.send(f, t.gather(vectors), flags, func(data []byte) (int, syscall.Errno) {
		if s, isSocket := f.stream.(*socket); isSocket {
			return s.Send(data, receiver)
		}
		return f.write(data)
	})
}

// sendFiles passes descriptors through a socket pair; see unix(7). The kernel carries a stand-in, and so decides which read gets them.
func (t *thread) sendFiles(f *file, m message, flags uint64) int64 {
	control := getAll[int32](t.process, m.control, m.controlSize/4) // a struct cmsghdr, and the descriptors
	end, isPair := f.stream.(*pipe)
	if !isPair || control[2] != syscall.SOL_SOCKET || control[3] != syscall.SCM_RIGHTS || int(control[0])/4+1 < len(control) {
		t.refuse(" with control data other than descriptors for a socket pair")
	}
	var files []*file
	for _, number := range control[4 : control[0]/4] {
		files = append(files, t.file(int(number)))
	}
	return t.send(f, t.gather(getAll[vector](t.process, m.vectors, m.vectorCount)), flags, func(data []byte) (int, syscall.Errno) {
		if files == nil || len(data) == 0 {
			return end.write(data)
		}
		defer end.refresh()
		count, err := syscall.SendmsgN(int(end.number), data, syscall.UnixRights(int(standIns()[1][0])), nil, syscall.MSG_NOSIGNAL)
		if err != nil {
			return 0, err.(syscall.Errno)
		}
		for _, each := range files {
			each.users++
		}
		end.peer.passed, files = append(end.peer.passed, files), nil
		end.peer.own.edges++
		return count, 0
	})
}

// receive reads from a socket pair, and hands over the files that come with the bytes.
func (p *pipe) receive(data []byte, peek uint64, take func(*file)) (int, syscall.Errno) {
	defer p.refresh()
	count, _, flags, _, err := syscall.Recvmsg(int(p.number), data, nil, int(peek))
	if flags&syscall.MSG_CTRUNC != 0 { // the stand-in has found no room
		for _, f := range p.passed[0] {
			take(f)
		}
		p.drop(when(peek == 0, 1))
	}
	errno, _ := err.(syscall.Errno)
	return max(count, 0), errno
}

// drop releases the files of the oldest messages.
func (p *pipe) drop(messages int) {
	files := slices.Concat(p.passed[:messages]...)
	p.passed = p.passed[messages:]
	for _, f := range files {
		f.release()
	}
}

func sendmsg(t *thread, a args) int64 {
	m := get[message](t.process, a[1])
	if m.controlSize > 0 {
		return t.sendFiles(t.file(a.int(0)), m, a[2])
	}
	return t.sendTo(a.int(0), getAll[vector](t.process, m.vectors, m.vectorCount), a[2], t.address(m.name, m.nameSize))
}

func recvmsg(t *thread, a args) int64 {
	const nameSizeAt, controlSizeAt = 8, 40
	m := get[message](t.process, a[1])
	put(t.process, a[1]+controlSizeAt, make([]byte, 12)...) // and the flags
	var numbers []int
	return t.receiveFrom(a.int(0), getAll[vector](t.process, m.vectors, m.vectorCount), a[2], m.name, a[1]+nameSizeAt, func(f *file) {
		numbers = append(numbers, int(t.install(f, 0, a[2]&syscall.MSG_CMSG_CLOEXEC != 0)))
		control := syscall.UnixRights(numbers...)[:syscall.CmsgLen(4*len(numbers))]
		if uint64(len(control)) > m.controlSize {
			t.refuse(" with too little room for the passed descriptors")
		}
		t.poke(m.control, control)
		put(t.process, a[1]+controlSizeAt, len(control))
	})
}

// firstOnly serves a call for several messages by a handler for one. Callers must expect such a short count.
func firstOnly(serve handler) handler {
	return func(t *thread, a args) int64 {
		const lengthAt = 56 // in struct mmsghdr
		if t.file(a.int(0)); a.int(2) == 0 {
			return 0
		}
		length := serve(t, args{a[0], a[1], a[3]})
		put(t.process, when(length >= 0, a[1]+lengthAt), int32(length))
		return min(length, 0) + when[int64](length >= 0, 1)
	}
}

func setsockopt(t *thread, a args) int64 {
	f, option := t.file(a.int(0)), [2]int{a.int(1), a.int(2)}
	require(f.isStream, syscall.ENOTSOCK)
	value := append(getAll[int32](t.process, a[3], uint64(uint32(a[4]))/4), 0, 0)
	switch option {
	case [2]int{syscall.SOL_SOCKET, syscall.SO_RCVTIMEO}:
		f.readTimeout = t.durationAt(a[3], time.Microsecond)
	case [2]int{syscall.SOL_SOCKET, syscall.SO_SNDTIMEO}:
		f.writeTimeout = t.durationAt(a[3], time.Microsecond)
	case [2]int{syscall.SOL_SOCKET, syscall.SO_LINGER}:
		isOn, seconds := value[0] != 0, value[1]
		if value[0] = seconds; !isOn {
			value[0] = -1
		}
	case [2]int{syscall.IPPROTO_IP, syscall.IP_ADD_MEMBERSHIP}, [2]int{syscall.IPPROTO_IPV6, syscall.IPV6_JOIN_GROUP}:
		t.refuse(" to join a multicast group")
	}
	s, isSocket := f.stream.(*socket)
	if !isSocket {
		return 0
	}
	if option != [2]int{syscall.SOL_SOCKET, syscall.SO_LINGER} {
		s.options[option] = value[0]
	}
	errno, _ := s.SetOption(option[0], option[1], int(value[0])).(syscall.Errno)
	return failure(errno)
}

func getsockopt(t *thread, a args) int64 {
	const usualBuffer = 212992
	s, isSocket := t.file(a.int(0)).stream.(*socket)
	if !isSocket {
		streamOf[*pipe](t.process, a.int(0), syscall.ENOTSOCK)
		s = &socket{Socket: new(network.Socket), family: syscall.AF_UNIX, kind: syscall.SOCK_STREAM}
	}
	require([2]int{a.int(1), a.int(2)} != [2]int{syscall.IPPROTO_TCP, syscall.TCP_INFO}, syscall.ENOPROTOOPT)
	value := make([]int32, 4) // enough for a struct such as timeval, whose other fields are 0
	value[0] = s.options[[2]int{a.int(1), a.int(2)}]
	switch when(a.int(1) == syscall.SOL_SOCKET, a.int(2)) {
	case syscall.SO_ERROR:
		value[0] = int32(s.TakeError())
	case syscall.SO_TYPE:
		value[0] = int32(s.kind)
	case syscall.SO_DOMAIN:
		value[0] = int32(s.family)
	case syscall.SO_SNDBUF, syscall.SO_RCVBUF:
		value[0] = max(value[0], usualBuffer)
	case syscall.SO_PEERCRED:
		value = []int32{int32(t.process.id), int32(os.Getuid()), int32(os.Getgid())}
	}
	t.putSized(a[3], a[4], bytesOf(value...))
	return 0
}

// nameOf returns a handler that tells the local or the remote address of a socket.
func nameOf(isRemote bool) handler {
	return func(t *thread, a args) int64 {
		var address syscall.Sockaddr = &syscall.SockaddrUnix{} // of a socket pair
		switch t.file(a.int(0)).stream.(type) {
		case *pipe:
		case *routing:
			address = &syscall.SockaddrNetlink{}
		default:
			s := t.socket(a.int(0))
			require(!isRemote || s.HasPeer(), syscall.ENOTCONN)
			local, remote := s.Addresses()
			if address = local; isRemote {
				address = remote
			}
		}
		t.putAddress(a[1], a[2], address)
		return 0
	}
}

func init() {
	network.OnInput = func(s *network.Socket) {
		if f := socketFiles[s]; f != nil {
			f.edges++
			changed()
		}
	}
	on("socket", openSocket)
	on("connect", connect)
	on("bind", func(t *thread, a args) int64 {
		if _, isRouting := t.file(a.int(0)).stream.(*routing); isRouting {
			return 0
		}
		s := t.socket(a.int(0))
		return failure(s.Bind(t.address(a[1], a[2]), s.options[[2]int{syscall.IPPROTO_IPV6, syscall.IPV6_V6ONLY}] != 0))
	})
	on("listen", func(t *thread, a args) int64 {
		errno := t.socket(a.int(0)).StartListening()
		if errno == 0 && !t.isClient {
			onListen()
		}
		return failure(errno)
	})
	on("accept4", accept4)
	alias("accept", "accept4", func(a args) args { return args{a[0], a[1], a[2]} })
	on("recvfrom", func(t *thread, a args) int64 {
		return t.receiveFrom(a.int(0), []vector{{a[1], a[2]}}, a[3], a[4], a[5], func(*file) {})
	})
	on("sendto", func(t *thread, a args) int64 {
		return t.sendTo(a.int(0), []vector{{a[1], a[2]}}, a[3], t.address(a[4], a[5]))
	})
	on("recvmsg", recvmsg)
	on("sendmsg", sendmsg)
	on("recvmmsg", firstOnly(recvmsg))
	on("sendmmsg", firstOnly(sendmsg))
	on("shutdown", func(t *thread, a args) int64 {
		if end, isPair := t.file(a.int(0)).stream.(*pipe); isPair {
			defer end.refresh()
			return raw(syscall.SYS_SHUTDOWN, end.number, uintptr(a[1]))
		}
		return failure(t.socket(a.int(0)).Shut(a.int(1)))
	})
	on("setsockopt", setsockopt)
	on("getsockopt", getsockopt)
	on("getsockname", nameOf(false))
	on("getpeername", nameOf(true))
}
