//go:build raftref && linux

// This file puts the simulated sockets behind package net, in a server's process. raft-ref's overlay
// of the standard library adds the hook net.RaftrefHost for that. So net.Listen and net.Dial work
// unchanged, and open no real socket.

package network

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"syscall"
	"unsafe"

	"raftref/goroutines/link"
	"raftref/goroutines/wall"
)

func init() {
	if !link.Connected() {
		return
	}
	k := newKernel(func(frame []byte) { link.Send(link.Network, frame) })
	own, net.RaftrefHost, wall.Socket = k, k, k.systemCall
	link.Handle(link.Network, k.input)
	link.OnStart(link.Network, func(settings []byte) {
		k.OwnIP = loopback
		json.Unmarshal(settings, &k.identity)
	})
}

func (k *kernel) Open(network string, family, sotype int) net.RaftrefSocket {
	s := k.open(family, sotype)
	if s == nil {
		wall.Refuse(fmt.Sprintf("opens a socket of the network %q", network), simulatedNetworks)
	}
	return s
}

func (s *socket) Accept() (net.RaftrefSocket, error) {
	accepted, err := s.accept()
	if err != nil {
		return nil, err
	}
	return accepted, nil
}

// buffers returns the buffers of a call of readv or writev.
func buffers(c wall.Call) (parts [][]byte) {
	vectors, count := (*syscall.Iovec)(c.Pointers[1]), c.Args[2]
	for _, vector := range unsafe.Slice(vectors, count) {
		parts = append(parts, unsafe.Slice(vector.Base, vector.Len))
	}
	return parts
}

var callNames = map[uintptr]string{
	syscall.SYS_RECVMSG: "recvmsg", syscall.SYS_SENDMSG: "sendmsg", syscall.SYS_RECVFROM: "recvfrom", syscall.SYS_SENDTO: "sendto",
	syscall.SYS_GETSOCKNAME: "getsockname", syscall.SYS_GETPEERNAME: "getpeername", syscall.SYS_FCNTL: "fcntl", syscall.SYS_CLOSE: "close",
}

// systemCall serves a call on a descriptor from syscall.RawConn. grpc-go sets options and reads so.
func (k *kernel) systemCall(c wall.Call) (uintptr, syscall.Errno) {
	fd := int(c.Args[0])
	s := k.sockets[fd-firstDescriptor]
	if s == nil {
		return ^uintptr(0), syscall.EBADF
	}
	// Such a socket is for syslog or the journal, which this machine lacks.
	if s.isUnixgram && (c.Trap == syscall.SYS_SENDMSG || c.Trap == syscall.SYS_SENDTO) {
		return ^uintptr(0), syscall.ENOENT
	}
	n, errno := 0, syscall.Errno(0)
	switch c.Trap {
	case syscall.SYS_READ:
		n, _, errno = s.read(c.Buffer())
	case syscall.SYS_WRITE:
		n, errno = s.write(c.Buffer(), s.remote)
	case syscall.SYS_READV:
		parts := buffers(c)
		data := slices.Concat(parts...)
		if n, _, errno = s.read(data); errno == 0 {
			data = data[:n]
			for _, part := range parts {
				data = data[copy(part, data):]
			}
		}
	case syscall.SYS_WRITEV:
		n, errno = s.write(slices.Concat(buffers(c)...), s.remote)
	case syscall.SYS_SHUTDOWN:
		how := c.Int(1)
		errno, _ = s.Shutdown(how).(syscall.Errno)
	case syscall.SYS_DUP:
		wall.Refuse("duplicates a socket, as the method File does", "A simulated socket has one descriptor: use SyscallConn, or the methods of net.Conn")
	case syscall.SYS_SETSOCKOPT:
		// SetOption takes one number. For SO_LINGER that is the seconds, or -1 if it is off.
		level, name, option, length := int(c.Args[1]), int(c.Args[2]), c.Pointers[3], c.Args[4]
		value := 0
		switch numbers := unsafe.Slice((*int32)(option), length/4); {
		case level == syscall.SOL_SOCKET && name == syscall.SO_LINGER && len(numbers) == 2:
			if value = int(numbers[1]); numbers[0] == 0 {
				value = -1
			}
		case level == syscall.IPPROTO_IP && name == syscall.IP_ADD_MEMBERSHIP,
			level == syscall.IPPROTO_IPV6 && name == syscall.IPV6_JOIN_GROUP:
			wall.Refuse("joins a multicast group", "Give it the addresses of its peers in the adapter.")
		case len(numbers) > 0:
			value = int(numbers[0])
		}
		errno, _ = s.SetOption(level, name, value).(syscall.Errno)
	case syscall.SYS_GETSOCKOPT:
		level, name, option, length := int(c.Args[1]), int(c.Args[2]), c.Pointers[3], (*uint32)(c.Pointers[4])
		value := unsafe.Slice((*byte)(option), *length)
		clear(value)
		if o, ok := simulatedOptions[[2]int{level, name}]; ok && len(value) >= 4 {
			*(*int32)(option) = int32(s.options[o])
		}
	default:
		wall.Refuse("calls "+cmp.Or(callNames[c.Trap], fmt.Sprint("Linux's system call ", c.Trap))+" on a socket",
			"That is not simulated: use Read and Write, or ReadFrom and WriteTo")
	}
	if errno != 0 {
		return ^uintptr(0), errno
	}
	return uintptr(n), 0
}
