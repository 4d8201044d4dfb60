// This file describes a server's machine, which is the same in every run: one processor, some memory, and two interfaces.

package supervisor

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"raftref/goroutines/scheduler"
)

// memorySize is the memory that the machine seems to have. With one processor, runtimes neither spin nor start many threads.
const memorySize = 8 << 30

// machineFile returns the text of a file that describes the machine, if it would differ between runs or machines.
func machineFile(name string) (text string, exists bool) {
	switch name {
	case "/etc/hosts":
		text = "127.0.0.1 localhost\n"
		for _, id := range slices.Sorted(maps.Keys(setup.Addresses)) {
			text += fmt.Sprintf("%s server%d\n", setup.Addresses[id], id)
		}
	case "/etc/nsswitch.conf": // no name server can be reached
		text = "passwd: files\ngroup: files\nhosts: files\n"
	case "/sys/devices/system/cpu/online", "/sys/devices/system/cpu/possible":
		text = "0\n"
	case "/proc/meminfo":
		text = fmt.Sprintf("MemTotal: %d kB\nMemFree: %d kB\nMemAvailable: %[2]d kB\nSwapTotal: 0 kB\nSwapFree: 0 kB\n", memorySize>>10, memorySize>>11)
	case "/etc/hostname", "/proc/sys/kernel/hostname":
		text = must(os.Hostname()) + "\n"
	case "/etc/machine-id", "/var/lib/dbus/machine-id": // from which a server may derive its id
		text = fmt.Sprintf("1%031x\n", setup.ID)
	case "/proc/sys/kernel/random/boot_id":
		text = fmt.Sprintf("%08x-0000-4000-8000-%012x\n", setup.ID, setup.Life)
	case "/proc/sys/kernel/random/uuid":
		text = fmt.Sprintf("%08x-0000-4000-8000-%012x\n", rand.Uint32(), rand.Uint64()>>16)
	}
	return text, text != ""
}

// hiddenFile matches the files of the real machine's control groups and network.
var hiddenFile = regexp.MustCompile(`^/(sys/fs/cgroup|proc/(\d+/)?(cgroups?|net)|dev/tty)(/|$)`)

// A device is a network interface. Its index is its position, from 1.
type device struct {
	name         string
	address      []byte
	prefixLength byte
	flags        uint32
}

const largestPacket = 1500

func devices() []device {
	const up = syscall.IFF_UP | syscall.IFF_RUNNING
	own, _ := netip.ParseAddr(setup.Addresses[setup.ID]) // the fork server has none
	return []device{{"lo", []byte{127, 0, 0, 1}, 8, up | syscall.IFF_LOOPBACK}, {"eth0", own.AsSlice(), 24, up | syscall.IFF_BROADCAST}}
}

func (d device) hardware() []byte { return append([]byte{2, 0}, d.address...) }

// askDevice serves the ioctls of netdevice(7), whose argument is a struct ifconf or ifreq.
func (p *process) askDevice(request int, at uint64) int64 {
	const nameSize, requestSize = 16, 40
	inet := func(ip ...byte) []byte { return append([]byte{syscall.AF_INET, 0, 0, 0}, ip...) }
	if request == syscall.SIOCGIFCONF {
		list := make([]byte, requestSize*len(devices()))
		for i, d := range devices() {
			copy(list[i*requestSize:], d.name)
			copy(list[i*requestSize+nameSize:], inet(d.address...))
		}
		if buffer := get[uint64](p, at+8); buffer != 0 {
			p.putSized(buffer, at, list)
		} else {
			put(p, at, int32(len(list)))
		}
		return 0
	}
	name, _, _ := strings.Cut(string(getAll[byte](p, at, nameSize)), "\x00")
	index := slices.IndexFunc(devices(), func(d device) bool { return d.name == name })
	require(index >= 0, syscall.ENODEV)
	d := devices()[index]
	answer := map[int][]byte{
		syscall.SIOCGIFFLAGS: bytesOf(d.flags), syscall.SIOCGIFINDEX: bytesOf(int32(index + 1)), syscall.SIOCGIFMTU: bytesOf[int32](largestPacket),
		syscall.SIOCGIFADDR: inet(d.address...), syscall.SIOCGIFBRDADDR: inet(10, 0, 0, 255), syscall.SIOCGIFHWADDR: append([]byte{1, 0}, d.hardware()...),
		syscall.SIOCGIFNETMASK: inet([]byte{0, 0, 0, 255, 255, 255}[6-d.prefixLength/8:]...),
	}[request]
	require(answer != nil, syscall.ENOTTY)
	p.poke(at+nameSize, append(answer, make([]byte, nameSize-len(answer))...))
	return 0
}

// A routing is a netlink socket, which lists the interfaces and their addresses; see rtnetlink(7).
type routing struct{ queue }

func (r *routing) write(request []byte) (int, syscall.Errno) {
	require(len(request) >= syscall.SizeofNlMsghdr, syscall.EINVAL)
	add := func(kind uint16, parts ...[]byte) {
		body := slices.Concat(parts...)
		header := syscall.NlMsghdr{Len: uint32(syscall.SizeofNlMsghdr + len(body)), Type: kind, Flags: syscall.NLM_F_MULTI, Seq: order.Uint32(request[8:])}
		r.unread = slices.Concat(r.unread, bytesOf(header), body)
	}
	attribute := func(kind uint16, value []byte) []byte {
		return slices.Concat(bytesOf(uint16(4+len(value)), kind), value, make([]byte, -len(value)&3))
	}
	for i, d := range devices() {
		switch name := []byte(d.name + "\x00"); order.Uint16(request[4:]) {
		case syscall.RTM_GETLINK:
			add(syscall.RTM_NEWLINK, bytesOf(syscall.IfInfomsg{Type: syscall.ARPHRD_ETHER, Index: int32(i + 1), Flags: d.flags}), attribute(syscall.IFLA_IFNAME, name),
				attribute(syscall.IFLA_MTU, bytesOf[int32](largestPacket)), attribute(syscall.IFLA_ADDRESS, d.hardware()))
		case syscall.RTM_GETADDR:
			add(syscall.RTM_NEWADDR, bytesOf(syscall.IfAddrmsg{Family: syscall.AF_INET, Prefixlen: d.prefixLength, Index: uint32(i + 1)}),
				attribute(syscall.IFA_ADDRESS, d.address), attribute(syscall.IFA_LOCAL, d.address), attribute(syscall.IFA_LABEL, name))
		}
	}
	add(syscall.NLMSG_DONE, make([]byte, 4))
	return len(request), 0
}

func init() {
	for name, output := range map[string]struct{ position, size int }{
		"getrusage": {1, 144}, "getcpu": {0, 4}, "sched_getparam": {1, 4}, "getitimer": {1, 32}, "capget": {1, 12},
	} {
		on(name, func(t *thread, a args) int64 {
			put(t.process, a[output.position], make([]byte, output.size)...)
			return 0
		})
	}
	on("times", func(t *thread, a args) int64 {
		put(t.process, a[0], syscall.Tms{})
		return t.readClock(monotonic) / 1e7 // in ticks of 10 ms
	})
	on("sched_getaffinity", func(t *thread, a args) int64 {
		put(t.process, a[2], uint64(1))
		return 8
	})
	on("sysinfo", func(t *thread, a args) int64 {
		seconds := int64((uptime + scheduler.Now()).Seconds())
		put(t.process, a[0], syscall.Sysinfo_t{Uptime: seconds, Totalram: memorySize, Freeram: memorySize / 2, Procs: 1, Unit: 1})
		return 0
	})
	on("uname", func(t *thread, a args) int64 {
		var system syscall.Utsname
		syscall.Uname(&system)
		copy(bytesOf(system.Nodename[:]...), must(os.Hostname())+"\x00")
		put(t.process, a[0], system)
		return 0
	})
}
