package net

import (
	"context"
	"internal/poll"
	"syscall"
	"time"
)

// RaftrefHost, if not nil, replaces the kernel's sockets and the lookup of names.
var RaftrefHost interface {
	// Open returns a new socket. It ends the process if it does not simulate that kind.
	Open(network string, family, sotype int) RaftrefSocket
	Lookup(host string) IP
	// IP returns the host's own address.
	IP() IP
}

// A RaftrefSocket is a simulated socket. Its methods block and fail as those of poll.FD do.
type RaftrefSocket interface {
	Descriptor() int
	Listen(local syscall.Sockaddr) error
	Connect(ctx context.Context, local, remote syscall.Sockaddr) error
	Accept() (RaftrefSocket, error)
	Addresses() (local, remote syscall.Sockaddr)
	ReadFrom(p []byte) (int, syscall.Sockaddr, error)
	// WriteTo writes to the connected peer if remote is nil.
	WriteTo(p []byte, remote syscall.Sockaddr) (int, error)
	// Await calls try until it returns true, and waits for a change of the socket in between.
	Await(isWrite bool, try func() bool) error
	SetDeadline(t time.Time, isForRead, isForWrite bool) error
	SetOption(level, name, value int) error
	Shutdown(how int) error
	Close() error
}

func raftrefSocket(ctx context.Context, net string, family, sotype int, laddr, raddr sockaddr, control func(context.Context, string, string, syscall.RawConn) error) (*netFD, error) {
	var local, remote syscall.Sockaddr
	var err error
	target := laddr
	if laddr != nil {
		local, err = laddr.sockaddr(family)
	}
	if raddr != nil && err == nil {
		target = raddr
		remote, err = raddr.sockaddr(family)
	}
	if err != nil {
		return nil, err
	}
	socket := RaftrefHost.Open(net, family, sotype)
	fd := raftrefNewFD(socket, family, sotype, net)
	if control != nil && target != nil {
		err = control(ctx, fd.ctrlNetwork(), target.String(), newRawConn(fd))
	}
	if err == nil && raddr == nil {
		err = wrapSyscallError("bind", socket.Listen(local))
	} else if err == nil {
		if err = socket.Connect(ctx, local, remote); err != nil && err == ctx.Err() {
			err = mapErr(err)
		}
		err, fd.isConnected = wrapSyscallError("connect", err), true
	}
	if err != nil {
		socket.Close()
		return nil, err
	}
	fd.raftrefSetAddrs()
	return fd, nil
}

func raftrefNewFD(socket RaftrefSocket, family, sotype int, net string) *netFD {
	pfd := raftrefFD{FD: poll.FD{Sysfd: socket.Descriptor()}, socket: socket}
	return &netFD{pfd: pfd, family: family, sotype: sotype, net: net}
}

// raftrefSetAddrs is setAddr without the finalizer, which would close a socket at a random time.
func (fd *netFD) raftrefSetAddrs() {
	local, remote := fd.pfd.socket.Addresses()
	fd.laddr, fd.raddr = fd.addrFunc()(local), fd.addrFunc()(remote)
}

func (fd *netFD) raftrefAccept() (*netFD, error) {
	socket, err := fd.pfd.socket.Accept()
	if err != nil {
		return nil, wrapSyscallError("accept4", err)
	}
	accepted := raftrefNewFD(socket, fd.family, fd.sotype, fd.net)
	accepted.raftrefSetAddrs()
	return accepted, nil
}

func raftrefInterfaces(index int) []Interface {
	all := []Interface{
		{Index: 1, MTU: 65536, Name: "lo", Flags: FlagUp | FlagLoopback | FlagRunning},
		{Index: 2, MTU: 1500, Name: "eth0", Flags: FlagUp | FlagRunning, HardwareAddr: append(HardwareAddr{2, 0}, RaftrefHost.IP().To4()...)},
	}
	if index == 1 || index == 2 {
		return all[index-1 : index]
	}
	return all
}

func raftrefInterfaceAddrs(only *Interface) []Addr {
	all := []Addr{&IPNet{IP: IPv4(127, 0, 0, 1), Mask: CIDRMask(8, 32)}, &IPNet{IP: RaftrefHost.IP(), Mask: CIDRMask(8, 32)}}
	if only != nil && (only.Index == 1 || only.Index == 2) {
		return all[only.Index-1 : only.Index]
	}
	return all
}

// A raftrefFD is a real descriptor, or a simulated socket. The methods that it does not override,
// such as ReadMsg, make their system calls with the socket's descriptor.
type raftrefFD struct {
	poll.FD
	socket RaftrefSocket
}

func (fd *raftrefFD) Read(p []byte) (int, error) {
	if fd.socket == nil {
		return fd.FD.Read(p)
	}
	n, _, err := fd.socket.ReadFrom(p)
	return n, err
}

func (fd *raftrefFD) ReadFromInet4(p []byte, from *syscall.SockaddrInet4) (int, error) {
	if fd.socket == nil {
		return fd.FD.ReadFromInet4(p, from)
	}
	return raftrefReadFrom(fd.socket, p, from)
}

func (fd *raftrefFD) ReadFromInet6(p []byte, from *syscall.SockaddrInet6) (int, error) {
	if fd.socket == nil {
		return fd.FD.ReadFromInet6(p, from)
	}
	return raftrefReadFrom(fd.socket, p, from)
}

func raftrefReadFrom[Address any](socket RaftrefSocket, p []byte, from *Address) (int, error) {
	n, sender, err := socket.ReadFrom(p)
	if sender, ok := any(sender).(*Address); ok {
		*from = *sender
	}
	return n, err
}

func (fd *raftrefFD) Write(p []byte) (int, error) {
	if fd.socket == nil {
		return fd.FD.Write(p)
	}
	return fd.socket.WriteTo(p, nil)
}

func (fd *raftrefFD) WriteToInet4(p []byte, to *syscall.SockaddrInet4) (int, error) {
	if fd.socket == nil {
		return fd.FD.WriteToInet4(p, to)
	}
	return fd.socket.WriteTo(p, to)
}

func (fd *raftrefFD) WriteToInet6(p []byte, to *syscall.SockaddrInet6) (int, error) {
	if fd.socket == nil {
		return fd.FD.WriteToInet6(p, to)
	}
	return fd.socket.WriteTo(p, to)
}

func (fd *raftrefFD) Writev(v *[][]byte) (int64, error) {
	if fd.socket == nil {
		return fd.FD.Writev(v)
	}
	var joined []byte
	for _, part := range *v {
		joined = append(joined, part...)
	}
	n, err := fd.socket.WriteTo(joined, nil)
	(*Buffers)(v).consume(int64(n))
	return int64(n), err
}

func (fd *raftrefFD) RawRead(f func(uintptr) bool) error {
	if fd.socket == nil {
		return fd.FD.RawRead(f)
	}
	return fd.socket.Await(false, func() bool { return f(uintptr(fd.Sysfd)) })
}

func (fd *raftrefFD) RawWrite(f func(uintptr) bool) error {
	if fd.socket == nil {
		return fd.FD.RawWrite(f)
	}
	return fd.socket.Await(true, func() bool { return f(uintptr(fd.Sysfd)) })
}

func (fd *raftrefFD) SetDeadline(t time.Time) error {
	if fd.socket == nil {
		return fd.FD.SetDeadline(t)
	}
	return fd.socket.SetDeadline(t, true, true)
}

func (fd *raftrefFD) SetReadDeadline(t time.Time) error {
	if fd.socket == nil {
		return fd.FD.SetReadDeadline(t)
	}
	return fd.socket.SetDeadline(t, true, false)
}

func (fd *raftrefFD) SetWriteDeadline(t time.Time) error {
	if fd.socket == nil {
		return fd.FD.SetWriteDeadline(t)
	}
	return fd.socket.SetDeadline(t, false, true)
}

func (fd *raftrefFD) SetsockoptInt(level, name, value int) error {
	if fd.socket == nil {
		return fd.FD.SetsockoptInt(level, name, value)
	}
	return fd.socket.SetOption(level, name, value)
}

// SetsockoptLinger passes the seconds as the option's value, or -1 if lingering is off.
func (fd *raftrefFD) SetsockoptLinger(level, name int, l *syscall.Linger) error {
	if fd.socket == nil {
		return fd.FD.SetsockoptLinger(level, name, l)
	}
	if l.Onoff == 0 {
		return fd.socket.SetOption(level, name, -1)
	}
	return fd.socket.SetOption(level, name, int(l.Linger))
}

func (fd *raftrefFD) Shutdown(how int) error {
	if fd.socket == nil {
		return fd.FD.Shutdown(how)
	}
	return fd.socket.Shutdown(how)
}

// Dup makes a call that the kit sees. That of poll.FD goes through the runtime.
func (fd *raftrefFD) Dup() (int, string, error) {
	if fd.socket == nil {
		return fd.FD.Dup()
	}
	copied, err := syscall.Dup(fd.Sysfd)
	return copied, "dup", err
}

func (fd *raftrefFD) Close() error {
	if fd.socket == nil {
		return fd.FD.Close()
	}
	return fd.socket.Close()
}
