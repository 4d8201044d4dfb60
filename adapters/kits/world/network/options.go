// This file handles setsockopt on a simulated socket. Keep-alive and TCP_USER_TIMEOUT are passed on to
// the connection (connection.go), since they decide when a server notices a dead peer.

package network

import (
	"net"
	"syscall"
)

// firstDescriptor is above all real descriptors. Package wall knows sockets by it.
const firstDescriptor = 1 << 20

// The names of Linux's options, which package syscall lacks on other systems.
const (
	reusePort       = 15
	tcpKeepIdle     = 4
	tcpKeepInterval = 5
	tcpKeepCount    = 6
	tcpUserTimeout  = 18
)

// simulatedOptions has the options that have an effect, by level and name.
var simulatedOptions = map[[2]int]option{
	{syscall.SOL_SOCKET, syscall.SO_KEEPALIVE}: keepAlive,
	{syscall.IPPROTO_TCP, tcpKeepIdle}:         keepIdle,
	{syscall.IPPROTO_TCP, tcpKeepInterval}:     keepInterval,
	{syscall.IPPROTO_TCP, tcpKeepCount}:        keepCount,
	{syscall.IPPROTO_TCP, tcpUserTimeout}:      userTimeout,
}

func (s *socket) Descriptor() int { return firstDescriptor + s.number }

// SetOption sets a socket option. Those that only tune, such as TCP_NODELAY, are accepted and ignored.
func (s *socket) SetOption(level, name, value int) error {
	s.askSize(level, name, value)
	o, isSimulated := simulatedOptions[[2]int{level, name}]
	switch {
	case s.isClosed:
		return net.ErrClosed
	case level == syscall.SOL_SOCKET && name == syscall.SO_LINGER:
		s.abortsOnClose = value == 0
	case level == syscall.SOL_SOCKET && name == reusePort:
		s.sharesPort = value != 0
	case !isSimulated || s.options[o] == int64(value):
	// Only keep-alive and the user timeout can be 0, which turns them off.
	case value < 0 || value == 0 && o != keepAlive && o != userTimeout:
		return syscall.EINVAL
	default:
		s.options[o] = int64(value)
		if s.isConnected {
			s.send(frame{kind: optionFrame, number: int64(value), data: []byte{byte(o)}})
		}
	}
	return nil
}
