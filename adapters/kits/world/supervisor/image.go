// This file prepares a traced program that execve has just loaded, before its first instruction. It
// installs the seccomp filter that stops the program at its system calls. It also closes the ways to
// real time and randomness that need no system call: the vDSO's clocks, the random bytes that the
// kernel passes to a new program, and std::random_device. For that it writes a little x86-64 code into
// the process.

package supervisor

import (
	"bytes"
	"crypto/rand"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"

	"raftref/goroutines/wall"
)

// Each process gets some pages below the addresses of any program.
const (
	page = 4096
	// injector and clockReader are the addresses of injectorCode and clockCode.
	injector, clockReader = 0x70000, 0x70020
	// dayReader and secondsReader are those of dayCode and secondsCode.
	dayReader, secondsReader = 0x70100, 0x70140
	// clocks has the monotonic time and the time of day in nanoseconds, and clockReadings counts the readings.
	clocks, clockReadings = 0x71000, 0x71010
	// zeros stays empty, and scratch takes the arguments of injected calls.
	zeros, scratch = 0x71800, 0x72000
)

const (
	systemCall = "\x0f\x05"
	// injectorCode makes a call that the filter lets pass, and then stops with the result in rdi.
	injectorCode = systemCall +
		"\x48\x89\xc7" + // mov rdi, rax
		"\x31\xc0" + systemCall // xor eax, eax
	// clockCode is clock_gettime. Most stops would be for this call, so it copies the time. Each reading adds a
	// nanosecond, and every 256th makes the call too, so that time passes in a loop that waits for it.
	// Other clocks, such as those of the processor, always make the call.
	clockCode = "\x83\xff\x1f\x77\x0a" + // cmp edi, 31; ja to the call
		"\xb8\xf3\x08\x00\x00\x0f\xa3\xf8\x72\x08" + // mov eax, timesOfDay|steadyClocks; bt eax, edi; jc past the ret
		"\xb8\xe4\x00\x00\x00" + systemCall + "\xc3" + // mov eax, clock_gettime; syscall; ret
		"\xb8\x21\x08\x00\x00" + // mov eax, timesOfDay
		"\x0f\xa3\xf8\x0f\x92\xc0\x0f\xb6\xc0" + // bt eax, edi; setc al; movzx eax, al
		"\x48\x8b\x04\xc5\x00\x10\x07\x00" + // mov rax, [clocks + 8*rax]
		"\x48\xff\x04\x25\x10\x10\x07\x00" + // inc qword [clockReadings]
		"\x48\x03\x04\x25\x10\x10\x07\x00" + // add rax, [clockReadings]
		"\x31\xd2\xb9\x00\xca\x9a\x3b\x48\xf7\xf1" + // xor edx, edx; mov ecx, 1e9; div rcx
		"\x48\x89\x06\x48\x89\x56\x08\x31\xc0" + // mov [rsi], rax; mov [rsi+8], rdx; xor eax, eax
		"\x80\x3c\x25\x10\x10\x07\x00\x00\x75\x07" + // cmp byte [clockReadings], 0; jne to the ret
		"\xb8\xe4\x00\x00\x00" + systemCall + "\xc3" // mov eax, clock_gettime; syscall; ret
	// readsRealTime lets clockCode store the time of day at the address in rsi.
	readsRealTime = "\x31\xff\xb8\x20\x00\x07\x00\xff\xd0" // xor edi, edi; mov eax, clockReader; call rax
	// dayCode is gettimeofday. It makes the call only if it is asked for the time zone, or for nothing.
	dayCode = "\x48\x85\xf6\x75\x26\x48\x85\xff\x74\x21" + // test rsi, rsi; jnz to the call; test rdi, rdi; jz to the call
		"\x48\x89\xfe" + readsRealTime + // mov rsi, rdi
		"\x48\x8b\x46\x08\x31\xd2\xb9\xe8\x03\x00\x00\x48\xf7\xf1" + // mov rax, [rsi+8]; xor edx, edx; mov ecx, 1000; div rcx
		"\x48\x89\x46\x08\x31\xc0\xc3" + // mov [rsi+8], rax; xor eax, eax; ret
		"\xb8\x60\x00\x00\x00" + systemCall + "\xc3" // mov eax, gettimeofday; syscall; ret
	// secondsCode is time.
	secondsCode = "\x57\x50\x50\x48\x89\xe6" + readsRealTime + // push rdi; push rax; push rax; mov rsi, rsp
		"\x58\x59\x5f" + // pop rax; pop rcx; pop rdi
		"\x48\x85\xff\x74\x03\x48\x89\x07\xc3" // test rdi, rdi; jz to the ret; mov [rdi], rax; ret
)

// filter returns the seccomp filter, which stops a thread at each call that is not direct.
func filter() []syscall.SockFilter {
	const (
		load, ifEqual, ifSet, finish                       = 0x20, 0x15, 0x45, 0x06
		number, architecture, address, thirdArg, fourthArg = 0, 4, 8, 32, 40 // in struct seccomp_data
		allow, stop, kill, amd64                           = 0x7fff0000, 0x7ff00000, 0x80000000, 0xc000003e
	)
	// This is classic BPF: Jt and Jf are the instructions to skip if a test is true or false. It
	// kills a program of another architecture, and allows the call that injectorCode makes.
	code := []syscall.SockFilter{
		{Code: load, K: architecture}, {Code: ifEqual, K: amd64, Jt: 1}, {Code: finish, K: kill},
		{Code: load, K: address}, {Code: ifEqual, K: injector + uint32(len(systemCall)), Jf: 3},
		{Code: load, K: address + 4}, {Code: ifEqual, Jf: 1}, {Code: finish, K: allow},
		{Code: load, K: number},
	}
	for _, name := range strings.Fields(direct) {
		code = append(code, syscall.SockFilter{Code: ifEqual, K: uint32(numberOf(name)), Jf: 1}, syscall.SockFilter{Code: finish, K: allow})
	}
	// An madvise stops only with MADV_REMOVE, and an mmap only with a file. All other calls stop.
	return append(code, []syscall.SockFilter{
		{Code: ifEqual, K: uint32(numberOf("madvise")), Jf: 4},
		{Code: load, K: thirdArg}, {Code: ifEqual, K: syscall.MADV_REMOVE, Jf: 1}, {Code: finish, K: stop}, {Code: finish, K: allow},
		{Code: ifEqual, K: uint32(numberOf("mmap")), Jf: 3},
		{Code: load, K: fourthArg}, {Code: ifSet, K: syscall.MAP_ANONYMOUS, Jf: 1}, {Code: finish, K: allow},
		{Code: finish, K: stop},
	}...)
}

// begin runs the first thread of a program that the supervisor has started.
func (t *thread) begin() {
	t.awaitStop()
	check(syscall.PtraceSetOptions(t.tid, traceOptions))
	t.getRegisters()
	t.prepareImage()
	const noNewPrivileges, setFilter = 38, 1
	code := filter()
	// These 16 bytes are a struct sock_fprog: the length and the address of the filter.
	put(t.process, scratch, uint64(len(code)), scratch+16)
	put(t.process, scratch+16, code...)
	if t.step("prctl", noNewPrivileges, 1)|t.step("seccomp", setFilter, 0, scratch) != 0 {
		unsupported("this kernel forbids a filter of system calls", tracingRemedy)
	}
	t.run()
}

// step is inject for a thread that is stopped before its first instruction.
func (t *thread) step(name string, given ...uint64) int64 {
	saved, code := t.regs, t.peek(t.regs.rip, make([]byte, len(systemCall)))
	t.patch(saved.rip, []byte(systemCall))
	t.regs.load(numberOf(name), given...)
	t.setRegisters(&t.regs)
	t.resume(syscall.PTRACE_SINGLESTEP)
	t.patch(saved.rip, code)
	result := int64(t.regs.rax)
	t.regs = saved
	t.setRegisters(&saved)
	return result
}

// patch changes code, which the process itself cannot write.
func (t *thread) patch(address uint64, code []byte) {
	for at := 0; at < len(code); at += 8 {
		word := t.peek(address+uint64(at), make([]byte, 8))
		copy(word, code[at:])
		raw(syscall.SYS_PTRACE, syscall.PTRACE_POKETEXT, uintptr(t.tid), uintptr(address)+uintptr(at), uintptr(order.Uint64(word)))
	}
}

// prepareImage maps the supervisor's pages into a new program, and replaces its clocks and random
// bytes.
func (t *thread) prepareImage() {
	const noReplace, vdsoAddress, randomBytes = 0x100000, 33, 25 // MAP_FIXED_NOREPLACE, AT_SYSINFO_EHDR, AT_RANDOM
	t.hasImage = false
	if t.transfer(readsMemory, t.regs.rip, make([]byte, 1)) == 0 {
		unsupported("this kernel forbids reading the memory of "+t.name(), "make that file readable; or "+tracingRemedy)
	}
	protection, flags := syscall.PROT_READ|syscall.PROT_WRITE|syscall.PROT_EXEC, syscall.MAP_PRIVATE|syscall.MAP_ANONYMOUS|noReplace
	if t.step("mmap", injector, scratch+2*page-injector, uint64(protection), uint64(flags)) != injector {
		unsupported(fmt.Sprintf("%s has no room for code at the address %#x", t.name(), injector), "use a program for x86-64, with vm.mmap_min_addr at 65536")
	}
	t.hasImage, t.published = true, [2]int64{}
	t.poke(injector, []byte(injectorCode))
	t.poke(clockReader, []byte(clockCode))
	t.poke(dayReader, []byte(dayCode))
	t.poke(secondsReader, []byte(secondsCode))
	// The auxiliary vector has pairs of a type and a value, of 8 bytes each; see getauxval(3).
	for pair := range slices.Chunk([]byte(t.proc("auxv")), 16) {
		switch address := order.Uint64(pair[8:]); order.Uint64(pair) {
		case randomBytes:
			t.fillRandomly(address, 16)
		case vdsoAddress:
			t.patchVDSO(address)
		}
	}
}

// patchVDSO replaces the functions by which a program would read the real clock without a system call; see vdso(7).
func (t *thread) patchVDSO(address uint64) {
	image := make([]byte, 4*page)
	library := must(elf.NewFile(bytes.NewReader(image[:t.transfer(readsMemory, address, image)])))
	moveToEAX := func(value uint64) []byte { return binary.LittleEndian.AppendUint32([]byte{0xb8}, uint32(value)) }
	jumpTo := func(code uint64) []byte { return append(moveToEAX(code), "\xff\xe0"...) } // jmp rax
	for _, symbol := range must(library.DynamicSymbols()) {
		switch name, _ := strings.CutPrefix(symbol.Name, "__vdso_"); {
		case name == "clock_gettime":
			t.patch(address+symbol.Value, jumpTo(clockReader))
		case name == "gettimeofday" && !setup.IsOldRun:
			t.patch(address+symbol.Value, jumpTo(dayReader))
		case name == "time" && !setup.IsOldRun:
			t.patch(address+symbol.Value, jumpTo(secondsReader))
		case name == "gettimeofday", name == "time", name == "getcpu":
			t.patch(address+symbol.Value, append(moveToEAX(numberOf(name)), systemCall+"\xc3"...)) // ret
		case name == "getrandom":
			t.patch(address+symbol.Value, []byte("\x6a\xda\x58\xc3")) // push -ENOSYS; pop rax; ret
		}
	}
}

// patchRandomDevice makes std::random_device ask the kernel. It would ask the processor, which no seed controls.
func (t *thread) patchRandomDevice(name string, base uint64) {
	const code = "\x50\x48\x89\xe7\x6a\x04\x5e\x31\xd2" + // push rax; mov rdi, rsp; push 4; pop rsi; xor edx, edx
		"\xb8\x3e\x01\x00\x00" + systemCall + "\x58\xc3" // mov eax, getrandom; syscall; pop rax; ret
	library := must(elf.Open(name))
	defer library.Close()
	for _, symbol := range must(library.DynamicSymbols()) {
		if symbol.Name == "_ZNSt13random_device9_M_getvalEv" {
			t.patch(base+symbol.Value, []byte(code))
		}
	}
}

func (p *process) fillRandomly(address, size uint64) int64 {
	data := make([]byte, min(size, 1<<20))
	rand.Read(data) // which the kit has seeded
	p.poke(address, data)
	return int64(len(data))
}

// proc returns a file that the kernel has about the thread; see proc(5).
func (t *thread) proc(name string) (text string) {
	wall.Directly(func() {
		data, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", t.tid, name))
		text = string(data)
	})
	return text
}

func (t *thread) name() string {
	if t.isClient {
		return "the adapter"
	}
	program, _, _ := strings.Cut(t.proc("cmdline"), "\x00")
	return program[strings.LastIndexByte(program, '/')+1:]
}
