// This file serves a traced program's setsockopt and getsockopt; see socket(7), tcp(7), ip(7) and
// ipv6(7). The table optionForms lists each known option, with its default. Some have an effect in the
// simulated network, and others are only stored.

package supervisor

import (
	"cmp"
	"fmt"
	"os"
	"syscall"
	"time"
)

// An option is the level and the name of an option.
type option struct{ level, name int }

func (o option) String() string { return fmt.Sprint(o.level, ", ", o.name) }

func ofSocket(name int) option { return option{syscall.SOL_SOCKET, name} }
func ofTCP(name int) option    { return option{syscall.IPPROTO_TCP, name} }
func ofIPv4(name int) option   { return option{syscall.IPPROTO_IP, name} }
func ofIPv6(name int) option   { return option{syscall.IPPROTO_IPV6, name} }

// The options that the supervisor reads by itself.
var (
	// 15 is SO_REUSEPORT, which package syscall lacks.
	reusesAddress, reusesPort  = ofSocket(syscall.SO_REUSEADDR), ofSocket(15)
	readTimeout, writeTimeout  = ofSocket(syscall.SO_RCVTIMEO), ofSocket(syscall.SO_SNDTIMEO)
	sendBuffer, receiveBuffer  = ofSocket(syscall.SO_SNDBUF), ofSocket(syscall.SO_RCVBUF)
	leastToRead, lingers       = ofSocket(syscall.SO_RCVLOWAT), ofSocket(syscall.SO_LINGER)
	tellsIPv4Info, isOnlyIPv6  = ofIPv4(syscall.IP_PKTINFO), ofIPv6(syscall.IPV6_V6ONLY)
	tellsIPv6Info, bindsFreely = ofIPv6(syscall.IPV6_RECVPKTINFO), ofIPv4(syscall.IP_FREEBIND)
)

// An optionForm describes the value of an option.
type optionForm struct {
	// usual is the value of a new socket. A setting needs as many bytes, unless it isText.
	usual          []byte
	isFlag, isText bool
	// most, unless 0, is the largest value of a number that must be positive.
	most uint32
	// get, unless nil, returns a value that cannot be set.
	get func(s *socket) []byte
}

const usualBuffer = 212992

var flag = optionForm{usual: bytesOf[int32](0), isFlag: true}

func number(usual int32) optionForm { return optionForm{usual: bytesOf(usual)} }

func positive(usual int32, most uint32) optionForm {
	return optionForm{usual: bytesOf(usual), most: most}
}

func computed(get func(s *socket) int) optionForm {
	return optionForm{get: func(s *socket) []byte { return bytesOf(int32(get(s))) }}
}

// optionForms has the options that are modelled. An accepted TCP socket inherits those of its listener.
var optionForms = map[option]optionForm{
	// These have their effect.
	reusesAddress: flag, reusesPort: flag, bindsFreely: flag, isOnlyIPv6: flag, tellsIPv4Info: flag, tellsIPv6Info: flag,
	sendBuffer: number(usualBuffer), receiveBuffer: number(usualBuffer), leastToRead: number(1),
	readTimeout: {usual: bytesOf(syscall.Timeval{})}, writeTimeout: {usual: bytesOf(syscall.Timeval{})}, lingers: {usual: bytesOf(syscall.Linger{})},
	ofSocket(syscall.SO_KEEPALIVE): flag,
	ofTCP(syscall.TCP_KEEPIDLE):    positive(7200, 32767),
	ofTCP(syscall.TCP_KEEPINTVL):   positive(75, 32767),
	ofTCP(syscall.TCP_KEEPCNT):     positive(9, 127),
	ofTCP(18):                      number(0), // TCP_USER_TIMEOUT

	// These tell of the socket.
	ofSocket(syscall.SO_ERROR):      computed(func(s *socket) int { return int(s.endpoint.takeError()) }),
	ofSocket(syscall.SO_TYPE):       computed(func(s *socket) int { return s.kind }),
	ofSocket(syscall.SO_DOMAIN):     computed(func(s *socket) int { return s.family }),
	ofSocket(syscall.SO_PROTOCOL):   computed((*socket).protocol),
	ofSocket(syscall.SO_ACCEPTCONN): computed(func(s *socket) int { return when(s.endpoint.isListening(), 1) }),
	ofSocket(syscall.SO_SNDLOWAT):   computed(func(*socket) int { return 1 }),
	ofIPv4(syscall.IP_MTU):          computed(func(*socket) int { return largestPacket }),
	ofIPv6(syscall.IPV6_MTU):        computed(func(*socket) int { return largestPacket }),
	ofSocket(56):                    computed(func(*socket) int { return 0 }), // SO_INCOMING_NAPI_ID
	ofTCP(43):                       computed(func(*socket) int { return 0 }), // TCP_IS_MPTCP
	ofSocket(syscall.SO_PEERCRED):   {get: (*socket).peerCredentials},
	ofTCP(syscall.TCP_INFO):         {get: func(s *socket) []byte { return s.endpoint.(*inet).info() }},

	// These change only what the network may do anyway: when bytes leave, by which way, and whether an ICMP error arrives.
	ofSocket(syscall.SO_BROADCAST): flag, ofSocket(syscall.SO_DONTROUTE): flag, ofSocket(syscall.SO_OOBINLINE): flag,
	ofSocket(syscall.SO_DEBUG): flag, ofSocket(syscall.SO_PRIORITY): number(0), ofSocket(syscall.SO_MARK): number(0),
	ofSocket(46): number(0), ofSocket(47): number(-1), ofSocket(49): number(-1), // SO_BUSY_POLL, SO_MAX_PACING_RATE, SO_INCOMING_CPU
	ofTCP(syscall.TCP_NODELAY): flag, ofTCP(syscall.TCP_CORK): flag, ofTCP(syscall.TCP_QUICKACK): {usual: bytesOf[int32](1), isFlag: true},
	ofTCP(syscall.TCP_MAXSEG): number(largestSegment), ofTCP(syscall.TCP_WINDOW_CLAMP): number(0), ofTCP(syscall.TCP_LINGER2): number(60),
	ofTCP(syscall.TCP_DEFER_ACCEPT): number(0), ofTCP(syscall.TCP_CONGESTION): {usual: append([]byte("cubic"), make([]byte, 11)...), isText: true},
	ofTCP(16): flag, ofTCP(23): number(0), ofTCP(25): number(0), // TCP_THIN_LINEAR_TIMEOUTS, TCP_FASTOPEN, TCP_NOTSENT_LOWAT
	ofTCP(30):              flag, // TCP_FASTOPEN_CONNECT, which connects as usual without a cookie
	ofIPv4(syscall.IP_TOS): number(0), ofIPv4(syscall.IP_TTL): positive(64, 255), ofIPv4(syscall.IP_MTU_DISCOVER): number(1),
	ofIPv4(syscall.IP_RECVERR): flag, ofIPv4(24): flag, // IP_BIND_ADDRESS_NO_PORT
	ofIPv4(syscall.IP_MULTICAST_TTL): number(1), ofIPv4(syscall.IP_MULTICAST_LOOP): number(1), ofIPv4(49): number(1), // IP_MULTICAST_ALL
	ofIPv6(syscall.IPV6_TCLASS): number(0), ofIPv6(syscall.IPV6_UNICAST_HOPS): number(64), ofIPv6(syscall.IPV6_MTU_DISCOVER): number(1),
	ofIPv6(syscall.IPV6_RECVERR): flag, ofIPv6(syscall.IPV6_MULTICAST_HOPS): number(1), ofIPv6(syscall.IPV6_MULTICAST_LOOP): number(1),
	ofIPv6(29): number(1), // IPV6_MULTICAST_ALL
}

// knownOption allows the options of that table.
// The level and the name are the arguments 1 and 2 of both calls.
var knownOption = limit{func(a args) string {
	o := option{a.int(1), a.int(2)}
	if _, isKnown := optionForms[o]; isKnown {
		return ""
	}
	return o.String()
}, syscall.ENOPROTOOPT}

func (s *socket) protocol() int {
	switch {
	case s.family != syscall.AF_INET && s.family != syscall.AF_INET6:
		return 0
	case s.isStream():
		return syscall.IPPROTO_TCP
	}
	return syscall.IPPROTO_UDP
}

// hasLevel reports whether the socket has the options of a level, such as IPPROTO_TCP.
func (s *socket) hasLevel(level int) bool {
	return level == syscall.SOL_SOCKET || s.protocol() != 0 &&
		(level == syscall.IPPROTO_IP || level == s.protocol() || level == syscall.IPPROTO_IPV6 && s.family == syscall.AF_INET6)
}

func (s *socket) bytes(o option) []byte {
	if value, isSet := s.options[o]; isSet {
		return value
	}
	return optionForms[o].usual
}

// value returns an option of C's type int.
func (s *socket) value(o option) int { return int(int32(order.Uint32(s.bytes(o)))) }

func (s *socket) peerCredentials() []byte {
	if u, isUnix := s.endpoint.(*unix); isUnix && u.peerID != 0 {
		return bytesOf(int32(u.peerID), int32(os.Getuid()), int32(os.Getgid()))
	}
	return bytesOf[int32](0, -1, -1)
}

// setsockopt serves setsockopt(fd, level, name, *value, size). Its errors are those of Linux.
func setsockopt(t *thread, a args) int64 {
	const leastSendBuffer, leastReceiveBuffer, largestBuffer = 4608, 2304, 8 << 20
	s, o := t.socket(a.int(0)), option{a.int(1), a.int(2)}
	form := optionForms[o]
	require(s.hasLevel(o.level) || s.family != syscall.AF_UNIX, syscall.EOPNOTSUPP)
	require(s.hasLevel(o.level) && form.get == nil, syscall.ENOPROTOOPT)
	// Only a text, or an option of IPv4, may be shorter than its usual value.
	require(a.int(4) >= len(form.usual) || a.int(4) > 0 && (form.isText || o.level == syscall.IPPROTO_IP), syscall.EINVAL)
	value := make([]byte, len(form.usual))
	t.peek(a[3], value[:min(a.int(4), len(value))])
	given := order.Uint32(value)
	// The value is a struct timeval, whose microseconds follow the seconds.
	timeout := func() time.Duration {
		require(get[uint64](t.process, a[3]+8) < 1e6, syscall.EDOM)
		return t.durationAt(a[3], time.Microsecond)
	}
	switch {
	case o == ofIPv4(syscall.IP_TTL) && int32(given) == -1:
		value = form.usual
	case form.most != 0:
		// From 1 to form.most: a 0 wraps around.
		require(given-1 < form.most, syscall.EINVAL)
	case form.isFlag:
		value = bytesOf(min(given, 1))
	case o == readTimeout:
		s.own.readTimeout = timeout()
	case o == writeTimeout:
		s.own.writeTimeout = timeout()
	case o == leastToRead:
		value = bytesOf(cmp.Or(given, 1))
		defer s.wake()
	// Linux doubles the size of a buffer.
	case o == sendBuffer:
		value = bytesOf(max(2*min(given, largestBuffer/2), leastSendBuffer))
	case o == receiveBuffer:
		value = bytesOf(max(2*min(given, largestBuffer/2), leastReceiveBuffer))
	case o == lingers && given == 0: // which keeps the time
		copy(value[4:], s.bytes(o)[4:])
	}
	if i, isInet := s.endpoint.(*inet); isInet {
		succeeded(failure(i.apply(o, value)))
	}
	s.options[o] = value
	return 0
}

// getsockopt serves getsockopt(fd, level, name, *value, *size).
func getsockopt(t *thread, a args) int64 {
	s, o := t.socket(a.int(0)), option{a.int(1), a.int(2)}
	require(s.hasLevel(o.level) || s.family == syscall.AF_INET6, syscall.EOPNOTSUPP)
	require(s.hasLevel(o.level), syscall.ENOPROTOOPT)
	value := s.bytes(o)
	if get := optionForms[o].get; get != nil {
		value = get(s)
	}
	t.putSized(a[3], a[4], value)
	return 0
}

func init() {
	on("setsockopt", setsockopt)
	on("getsockopt", getsockopt)
}
