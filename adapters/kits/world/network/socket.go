// This file is a simulated socket, as a Raft server's process sees it behind net.Conn or net.Listener.
// It buffers the received bytes, blocks goroutines until their deadlines, and returns the errors that
// Linux would.
//
// It carries nothing itself. Writes, connects and closes leave as frames for the world, the process
// that simulates the network (connection.go), and what arrives comes back through input.

package network

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"raftref/goroutines/disk"
	"raftref/goroutines/scheduler"
	"raftref/goroutines/wall"
)

const (
	// window is how many written bytes may be unread before a write blocks. It is about what the two
	// buffers of a connection grow to in Linux.
	window = 4 << 20
	// maxDatagram is the most that UDP carries over IPv4.
	maxDatagram = 65507

	simulatedNetworks = "Only tcp, udp and unix are simulated; choose one of them in the adapter."
)

// A socket is the server's half of a connection, a listener, or a UDP socket.
type socket struct {
	kernel        *kernel
	number        int
	family        int
	local, remote address
	options       [optionCount]int64
	// isKnown is set once the world has heard of the socket.
	isKnown, isListening, isConnected, isClosed bool

	received  bytes.Buffer
	datagrams []frame
	backlog   []*socket
	// unread bytes were written here, and unreported ones were read here, since the last window frame.
	unread, unreported int64
	buffers            socketBuffers

	// err is the error that the next read or write returns, once.
	err syscall.Errno
	// isBroken is set after a reset or a timeout.
	isBroken, hasReceivedFin, isReadShut, isWriteShut bool
	// abortsOnClose is SO_LINGER with 0 seconds.
	abortsOnClose bool
	// sharesPort is SO_REUSEPORT. Of the listeners on one port, the first gets all connections.
	sharesPort bool
	// isOnlyIPv6 is IPV6_V6ONLY.
	isOnlyIPv6 bool
	// isWriting keeps the bytes of a blocked write together.
	isWriting bool
	// isUnixgram marks a socket for the journal or syslog. The machine has neither, so it reaches nobody.
	isUnixgram bool

	reads, writes direction
}

// A direction has the deadline and the waiting goroutines of a socket's reads or writes.
type direction struct {
	deadline time.Duration // on the scheduler's clock
	isTimed  bool
	changed  chan struct{} // nil if nobody waits
	timer    *time.Timer
}

func (d *direction) wake() {
	if d.changed != nil {
		close(d.changed)
		d.changed = nil
	}
}

func (d *direction) wait() {
	if d.changed == nil {
		d.changed = make(chan struct{})
	}
	if d.isTimed {
		if d.timer == nil {
			d.timer = time.AfterFunc(time.Hour, d.wake)
		}
		d.timer.Reset(d.deadline - scheduler.Now())
	}
	<-d.changed
	if d.timer != nil && d.changed == nil {
		d.timer.Stop()
	}
}

func (s *socket) wake() {
	s.reads.wake()
	s.writes.wake()
	if OnInput != nil {
		OnInput(s)
	}
}

func (s *socket) send(f frame) {
	f.socket = s.number
	s.kernel.send(f.encode())
}

// input takes a frame from the world.
func (s *socket) input(f frame) {
	switch f.kind {
	case connectedFrame:
		s.isConnected = true
	case dataFrame:
		// Data for a socket that is fully shut down resets the connection. The number 1 asks for a
		// reset.
		if s.isReadShut && s.isWriteShut {
			s.send(frame{kind: closeFrame, number: 1})
			s.breakWith(syscall.ECONNRESET)
		} else if !s.isBroken {
			s.received.Write(f.data)
		}
	case datagramFrame:
		s.datagrams = append(s.datagrams, f)
	case finFrame:
		s.hasReceivedFin = true
	case windowFrame:
		s.drain(f.number)
	case buffersFrame:
		s.takeSizes(f)
	case errorFrame:
		s.breakWith(syscall.Errno(f.number))
	}
	s.wake()
}

func (s *socket) breakWith(errno syscall.Errno) {
	if errno == syscall.ECONNRESET && s.hasReceivedFin {
		errno = syscall.EPIPE
	}
	if !s.hasEnded() {
		s.isBroken, s.err = true, errno
	}
}

// hasEnded reports whether the connection is over for the kernel.
func (s *socket) hasEnded() bool { return s.isBroken || s.hasReceivedFin && s.isWriteShut }

func (s *socket) takeError() (errno syscall.Errno) {
	errno, s.err = s.err, 0
	return errno
}

// Await blocks until try succeeds, the deadline of reads or writes passes, or the socket is closed.
func (s *socket) Await(isWrite bool, try func() bool) error {
	scheduler.Pause()
	d := &s.reads
	if isWrite {
		d = &s.writes
	}
	for {
		switch {
		case s.isClosed:
			return net.ErrClosed
		case d.isTimed && d.deadline <= scheduler.Now():
			return os.ErrDeadlineExceeded
		case try():
			return nil
		}
		d.wait()
	}
}

func (s *socket) Connect(ctx context.Context, local, remote syscall.Sockaddr) error {
	scheduler.Pause()
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := s.dial(local, remote); err != nil || s.isConnected {
		return err
	}
	defer context.AfterFunc(ctx, s.writes.wake)()
	for !s.isConnected && !s.isBroken && ctx.Err() == nil {
		s.writes.wait()
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if !s.isConnected {
		return s.takeError()
	}
	return nil
}

// dial begins to connect. Only a UDP socket is connected at once.
func (s *socket) dial(local, remote syscall.Sockaddr) error {
	if s.isUnixgram {
		return syscall.ENOENT
	}
	s.remote = addressOf(s.local.protocol, remote)
	if s.local.protocol != unix && s.remote.ip.IsUnspecified() {
		s.remote.ip = loopback
	}
	if s.local.protocol == udp {
		s.isConnected = true
		err := s.Listen(local)
		s.local.ip = s.kernel.sourceFor(s.remote)
		return err
	}
	if s.local = addressOf(s.local.protocol, local); s.local.protocol != unix {
		s.local.ip = s.kernel.sourceFor(s.remote)
		if s.local.port == 0 {
			s.local.port = s.kernel.ephemeralPort()
		}
	}
	s.isKnown = true
	s.send(frame{kind: connectFrame, local: s.local, remote: s.remote, data: s.kernel.refusalOf(s.remote)})
	for o, value := range s.options {
		if value != defaultOptions[o] {
			s.send(frame{kind: optionFrame, number: value, data: []byte{byte(o)}})
		}
	}
	return nil
}

func (s *socket) Listen(local syscall.Sockaddr) error {
	scheduler.Pause()
	s.local = addressOf(s.local.protocol, local)
	if s.isUnixgram {
		// "@" stands for no name, as a sender has.
		if len(s.local.path) > len("@") {
			wall.Refuse("listens for datagrams on the Unix socket "+s.local.path, simulatedNetworks)
		}
		return nil
	}
	var isAnyPort int64
	if s.local.protocol != unix && s.local.port == 0 {
		if s.isConnected {
			s.local.port = s.kernel.ephemeralPort()
		} else {
			s.local.port, isAnyPort = s.kernel.freePort(s.local), 1
		}
	} else if s.kernel.isInUse(s.local, s) || s.local.protocol == unix && !disk.Bind(s.local.path) {
		return syscall.EADDRINUSE
	}
	s.isKnown, s.isListening = true, true
	s.kernel.listeners = append(s.kernel.listeners, s)
	s.send(frame{kind: listenFrame, number: isAnyPort, local: s.local})
	return nil
}

func (s *socket) accept() (accepted *socket, err error) {
	if err = s.Await(false, func() bool { return len(s.backlog) > 0 }); err == nil {
		accepted, s.backlog = s.backlog[0], s.backlog[1:]
	}
	return accepted, err
}

// read is the system call. As in Linux, what has arrived before an error can still be read.
func (s *socket) read(p []byte) (n int, from address, errno syscall.Errno) {
	switch {
	case len(s.datagrams) > 0:
		n, from = copy(p, s.datagrams[0].data), s.datagrams[0].remote
		s.datagrams = s.datagrams[1:]
	case s.received.Len() > 0:
		n, _ = s.received.Read(p)
		if s.unreported += int64(n); s.mustReport() {
			s.send(frame{kind: windowFrame, number: s.unreported})
			s.unreported = 0
		}
	case s.hasReceivedFin:
	case s.isBroken:
		errno = s.takeError()
	case !s.isReadShut:
		errno = syscall.EAGAIN
	}
	return n, from, errno
}

func (s *socket) ReadFrom(p []byte) (n int, sender syscall.Sockaddr, err error) {
	isStream := s.local.protocol != udp
	if len(p) == 0 && isStream && !s.isClosed {
		return 0, nil, nil
	}
	var from address
	var errno syscall.Errno
	err = s.Await(false, func() bool {
		n, from, errno = s.read(p)
		return errno != syscall.EAGAIN
	})
	switch {
	case err != nil:
		return 0, nil, err
	case errno != 0:
		return 0, nil, errno
	case !isStream:
		return n, from.sockaddr(s.family), nil
	case n == 0:
		return 0, nil, io.EOF
	}
	return n, nil, nil
}

// write is the system call.
func (s *socket) write(p []byte, to address) (int, syscall.Errno) {
	switch {
	case s.isUnixgram:
		return 0, syscall.ENOENT
	case s.local.protocol == udp && len(p) > maxDatagram:
		return 0, syscall.EMSGSIZE
	case s.local.protocol == udp && to.port == 0:
		return 0, syscall.EDESTADDRREQ
	case s.local.protocol == udp:
		from := s.local
		from.ip = s.kernel.sourceFor(to)
		s.send(frame{kind: datagramFrame, local: from, remote: to, data: p})
		return len(p), 0
	case s.err != 0:
		return 0, s.takeError()
	case s.isBroken || s.isWriteShut:
		return 0, syscall.EPIPE
	case len(p) == 0:
		return 0, 0
	case s.room() == 0:
		return 0, syscall.EAGAIN
	}
	n := min(int64(len(p)), s.room())
	s.fill(n)
	s.send(frame{kind: dataFrame, data: p[:n]})
	return int(n), 0
}

func (s *socket) WriteTo(p []byte, remote syscall.Sockaddr) (written int, err error) {
	to := s.remote
	if remote != nil {
		to = addressOf(s.local.protocol, remote)
	}
	var errno syscall.Errno
	hasTurn := false
	err = s.Await(true, func() bool {
		if s.isWriting && !hasTurn {
			return false
		}
		s.isWriting, hasTurn = true, true
		for {
			var n int
			n, errno = s.write(p[written:], to)
			if written += n; errno != 0 || written == len(p) {
				return errno != syscall.EAGAIN
			}
		}
	})
	if hasTurn {
		s.isWriting = false
		s.writes.wake()
	}
	if err == nil && errno != 0 {
		err = errno
	}
	return written, err
}

func (s *socket) SetDeadline(t time.Time, isForRead, isForWrite bool) error {
	if s.isClosed {
		return net.ErrClosed
	}
	set := func(d *direction) {
		if d.isTimed = !t.IsZero(); d.isTimed {
			const century = 100 * 365 * 24 * time.Hour // the sum must not overflow
			d.deadline = scheduler.Now() + min(time.Until(t), century)
		}
		d.wake()
	}
	if isForRead {
		set(&s.reads)
	}
	if isForWrite {
		set(&s.writes)
	}
	return nil
}

func (s *socket) Shutdown(how int) error {
	scheduler.Pause()
	switch {
	case s.isClosed:
		return net.ErrClosed
	case s.hasEnded():
		return syscall.ENOTCONN
	}
	s.isReadShut = s.isReadShut || how != syscall.SHUT_WR
	if how != syscall.SHUT_RD && !s.isWriteShut {
		s.isWriteShut = true
		s.send(frame{kind: finFrame})
	}
	s.wake()
	return nil
}

func (s *socket) Close() error {
	scheduler.Pause()
	if s.isClosed {
		return net.ErrClosed
	}
	// As on Linux, a close with unread bytes resets the connection.
	s.close(s.abortsOnClose || s.received.Len() > 0)
	return nil
}

func (s *socket) close(isAbort bool) {
	s.isClosed = true
	s.kernel.forget(s)
	if f := (frame{kind: closeFrame}); s.isKnown {
		if isAbort {
			f.number = 1
		}
		s.send(f)
	}
	for _, waiting := range s.backlog {
		waiting.close(true)
	}
	s.wake()
}
