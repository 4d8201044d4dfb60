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

// ownIP returns the address of this machine. The fork server has none.
func ownIP() netip.Addr {
	own, _ := netip.ParseAddr(setup.Addresses[setup.ID])
	return own
}

func devices() []device {
	const up = syscall.IFF_UP | syscall.IFF_RUNNING
	return []device{{"lo", []byte{127, 0, 0, 1}, 8, up | syscall.IFF_LOOPBACK}, {"eth0", ownIP().AsSlice(), 24, up | syscall.IFF_BROADCAST}}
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
		// A struct ifconf has a size, and then a pointer. If that is null, only the size is asked
		// for.
		if buffer := get[uint64](p, at+8); buffer != 0 {
			p.putSized(buffer, at, list)
		} else {
			put(p, at, int32(len(list)))
		}
		return 0
	}
	if request == syscall.SIOCGIFNAME {
		index := get[uint32](p, at+nameSize) - 1
		require(int(index) < len(devices()), syscall.ENODEV)
		p.poke(at, []byte(devices()[index].name+"\x00"))
		return 0
	}
	name, _, _ := strings.Cut(string(getAll[byte](p, at, nameSize)), "\x00")
	index := slices.IndexFunc(devices(), func(d device) bool { return d.name == name })
	require(index >= 0, syscall.ENODEV)
	d := devices()[index]
	// The answer follows the name in the struct ifreq. The netmask comes from the prefix length: 8
	// gives 255.0.0.0, and 24 gives 255.255.255.0.
	answer := map[int][]byte{
		syscall.SIOCGIFFLAGS: bytesOf(d.flags), syscall.SIOCGIFINDEX: bytesOf(int32(index + 1)), syscall.SIOCGIFMTU: bytesOf[int32](largestPacket),
		syscall.SIOCGIFADDR: inet(d.address...), syscall.SIOCGIFBRDADDR: inet(10, 0, 0, 255), syscall.SIOCGIFHWADDR: append([]byte{1, 0}, d.hardware()...),
		syscall.SIOCGIFNETMASK: inet([]byte{0, 0, 0, 255, 255, 255}[6-d.prefixLength/8:]...),
	}[request]
	p.poke(at+nameSize, append(answer, make([]byte, nameSize-len(answer))...))
	return 0
}

func init() {
	// getcpu(*cpu), sched_getparam(pid, *priority) and capget(*header, *capabilities) answer with
	// zeros. The table has the position of the pointer, and the number of bytes.
	for name, output := range map[string]struct{ position, size int }{
		"getcpu": {0, 4}, "sched_getparam": {1, 4}, "capget": {1, 12},
	} {
		on(name, func(t *thread, a args) int64 {
			put(t.process, a[output.position], make([]byte, output.size)...)
			return 0
		})
	}
	// times(*usage) counts in ticks of 10 ms.
	on("times", func(t *thread, a args) int64 {
		const tick = 1e7
		put(t.process, a[0], syscall.Tms{Utime: int64(t.process.spent) / tick})
		return t.readClock(monotonic) / tick
	})
	// getrusage(who, *usage)
	on("getrusage", func(t *thread, a args) int64 {
		spent := when(a.int(0) == syscall.RUSAGE_SELF, t.process.spent) + when(a.int(0) == syscall.RUSAGE_THREAD, t.spent)
		put(t.process, a[1], syscall.Rusage{Utime: syscall.NsecToTimeval(int64(spent))})
		return 0
	})
	// getrandom(*buffer, size, flags)
	on("getrandom", func(t *thread, a args) int64 { return t.fillRandomly(a[0], a[1]) })
	// membarrier(command, ...)
	on("membarrier", func(_ *thread, a args) int64 {
		const query, allCommands = 0, 0x1ff
		return when[int64](a.int(0) == query, allCommands)
	})
	// A thread never leaves its processor, and is preempted only in a system call, which no restartable sequence has.
	// rseq(*area, size, flags) stores the processor's number, which is -1 after unregistering (flag
	// 1).
	on("rseq", func(t *thread, a args) int64 {
		put(t.process, a[0], 0, -int32(a[2]&1))
		return 0
	})
	// sched_getaffinity(pid, size, *mask) returns the bytes of the mask that it has written.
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
