// This file hands the calls on paths and on memory maps to package disk, which gives each server private files.

package supervisor

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"unsafe"
)

// workingDir is AT_FDCWD.
const workingDir = 1<<64 - 100

// forwarded has the calls that need only their arguments translated. In a signature, each word is an argument:
//
//	n     a number                      at    a directory's descriptor, and a path: two arguments
//	fd    a descriptor                  path  a path
//	text  a C string                    <32   32 bytes that the call reads, or null
//	>144  144 bytes that it writes      >n    a buffer that it fills, and its size: two arguments
var forwarded = map[string]string{
	"newfstatat": "at >144 n", "fstat": "fd >144", "statfs": "path >120", "fstatfs": "fd >120", "faccessat": "at n",
	"mkdirat": "at n", "unlinkat": "at n", "renameat2": "at at n", "linkat": "at at n", "symlinkat": "text at",
	"readlinkat": "at >n", "truncate": "path n", "ftruncate": "fd n", "fallocate": "fd n n n", "lseek": "fd n n",
	"fsync": "fd", "fdatasync": "fd", "syncfs": "fd", "sync": "", "getdents64": "fd >n", "umask": "n",
	"fchmod": "fd n", "fchmodat": "at n", "fchown": "fd n n", "fchownat": "at n n n", "utimensat": "at <32 n",
}

// forwardBy returns the handler for a call with such a signature.
func forwardBy(name, signature string) handler {
	trap, words := uintptr(numberOf(name)), strings.Fields(signature)
	return func(t *thread, a args) int64 {
		var own []uintptr
		var buffers [][]byte
		pass := func(data []byte) {
			buffers, own = append(buffers, data), append(own, uintptr(unsafe.Pointer(unsafe.SliceData(data))))
		}
		var output []byte
		var outputAt uint64
		for _, word := range words {
			position := len(own)
			size, _ := strconv.Atoi(word[1:])
			switch {
			case word == "n", word[0] == '<' && a[position] == 0:
				own = append(own, uintptr(a[position]))
			case word == "fd":
				own = append(own, t.real(a.int(position)))
			case word == "text":
				pass([]byte(t.text(a[position]) + "\x00"))
			case word == "path":
				pass([]byte(t.resolve(workingDir, a[position]) + "\x00"))
			case word == "at" && a.int(position) >= 0 && (a[position+1] == 0 || t.text(a[position+1]) == ""): // the descriptor itself
				own = append(own, t.real(a.int(position)))
				if a[position+1] == 0 {
					own = append(own, 0)
				} else {
					pass([]byte{0})
				}
			case word == "at":
				own = append(own, workingDir)
				pass([]byte(t.resolve(a[position], a[position+1]) + "\x00"))
			case word[0] == '<':
				pass(t.peek(a[position], make([]byte, size)))
			case word == ">n":
				output, outputAt = t.room([]vector{{size: uint64(uint32(a[position+1]))}}), a[position]
				pass(output)
				own = append(own, uintptr(len(output)))
			default:
				output, outputAt = make([]byte, size), a[position]
				pass(output)
			}
		}
		result := succeeded(t.onDisk(func() int64 { return hooked(trap, own...) }))
		if strings.HasSuffix(signature, ">n") {
			output = output[:result]
		}
		t.poke(outputAt, output)
		runtime.KeepAlive(buffers)
		return result
	}
}

// standIns are a real socket and a real pipe. They give their status and their errors to the sockets, and to the other
// streams that have no real descriptor.
var standIns = sync.OnceValue(func() (ends [2][2]int32) {
	raw(syscall.SYS_SOCKETPAIR, syscall.AF_UNIX, syscall.SOCK_STREAM|privately, 0, uintptr(unsafe.Pointer(&ends[0])))
	raw(syscall.SYS_PIPE2, uintptr(unsafe.Pointer(&ends[1])), privately)
	return ends
})

// real returns the supervisor's descriptor for one of the process.
func (p *process) real(number int) uintptr {
	switch s := p.file(number).stream.(type) {
	case interface{ kernel() *kernelFile }:
		return s.kernel().number
	case *socket:
		return uintptr(standIns()[0][0])
	}
	return uintptr(standIns()[1][0])
}

func (k *kernelFile) kernel() *kernelFile { return k }

var (
	ownProc       = regexp.MustCompile(`^/proc/(self|thread-self|\d+)(/task/\d+)?(/|$)`)
	ownDescriptor = regexp.MustCompile(`^/(?:dev|proc/\d+)/(?:fd/(\d+)|(stdin)|(stdout)|(stderr))$`)
)

// resolve returns the absolute path for a path in the memory of the process, which may be relative to a directory.
func (t *thread) resolve(dir, address uint64) string {
	name, base := t.text(address), t.dir
	require(name != "", syscall.ENOENT)
	if path.IsAbs(name) {
		base = "/"
	} else if int32(dir) >= 0 {
		base = streamOf[*kernelFile](t.process, int(int32(dir)), syscall.ENOTDIR).path
	}
	if end := strings.LastIndex(name+"/", "/../"); end > 0 { // after a symbolic link, that is the parent of its target
		if target, err := filepath.EvalSymlinks(base + "/" + name[:end]); err == nil {
			base, name = target, name[end:]
		}
	}
	if name = path.Join(base, name); !strings.HasPrefix(name, "/proc/") {
		return name
	}
	if found := ownProc.FindStringSubmatch(name); found != nil {
		id, _ := strconv.Atoi(found[1])
		require(id == 0 || id == t.process.id || id == t.pid, syscall.ENOENT) // no other process is visible
		return path.Join("/proc", strconv.Itoa(t.pid), name[len(found[0]):])
	}
	return name
}

func openat(t *thread, a args) int64 {
	name, flags := t.resolve(a[0], a[1]), a.int(2)
	closesOnExec, isKernels := flags&syscall.O_CLOEXEC != 0, strings.HasPrefix(name, "/proc/") || strings.HasPrefix(name, "/sys/")
	if isKernels || strings.HasPrefix(name, "/dev/") {
		if found := ownDescriptor.FindStringSubmatch(name); found != nil {
			number, err := strconv.Atoi(found[1])
			if err != nil {
				number = slices.IndexFunc(found[2:], func(it string) bool { return it != "" })
			}
			return t.install(t.file(number), 0, closesOnExec)
		}
		require(!hiddenFile.MatchString(name), syscall.ENOENT)
		require(flags&syscall.O_ACCMODE == syscall.O_RDONLY || !isKernels, syscall.EACCES)
	}
	var number int64
	if text, exists := machineFile(name); exists {
		number = newMemoryFile()
		syscall.Pwrite(int(number), []byte(text), 0)
	} else {
		// O_NONBLOCK keeps a real named pipe or device from stopping the supervisor.
		number = succeeded(t.onDisk(func() int64 {
			return hooked(syscall.SYS_OPENAT, workingDir, uintptr(unsafe.Pointer(unsafe.StringData(name+"\x00"))), uintptr(flags|privately), uintptr(a[3]))
		}))
	}
	const usedUp = syscall.O_CREAT | syscall.O_EXCL | syscall.O_NOCTTY | syscall.O_TRUNC | syscall.O_CLOEXEC
	return t.install(&file{stream: &kernelFile{uintptr(number), name}, flags: flags &^ usedUp}, 0, closesOnExec)
}

func newMemoryFile() int64 {
	const closesOnExec = 1
	return succeeded(raw(uintptr(numberOf("memfd_create")), uintptr(unsafe.Pointer(new(byte))), closesOnExec))
}

func (p *process) changeDir(name string) int64 {
	info, err := os.Stat(name)
	require(err == nil, syscall.ENOENT)
	require(info.IsDir(), syscall.ENOTDIR)
	p.dir = must(filepath.EvalSymlinks(name))
	return 0
}

// followRenames returns a handler for renameat2 that keeps open and working directories, since they are known by their paths.
func followRenames(rename handler) handler {
	const exchange = 2
	return func(t *thread, a args) int64 {
		from, to, result := t.resolve(a[0], a[1]), t.resolve(a[2], a[3]), rename(t, a)
		paths := map[*string]bool{} // threads share directories, and descriptors share files
		for _, other := range threads {
			paths[&other.dir] = true
			for _, d := range other.descriptors {
				if d.file == nil {
					continue
				}
				if k, isReal := d.stream.(*kernelFile); isReal {
					paths[&k.path] = true
				}
			}
		}
		for name := range paths {
			if strings.HasPrefix(*name+"/", from+"/") {
				*name = to + (*name)[len(from):]
			} else if a[4]&exchange != 0 && strings.HasPrefix(*name+"/", to+"/") {
				*name = from + (*name)[len(to):]
			}
		}
		return result
	}
}

// A mapping is a shared memory map of a file. The supervisor has the same at mirror, for package disk to see.
type mapping struct {
	address, length uint64
	mirror          uintptr
}

func mmap(t *thread, a args) int64 {
	f := t.file(a.int(4))
	require(a[1] > 0, syscall.EINVAL)
	real := streamOf[*kernelFile](t.process, a.int(4), syscall.ENODEV)
	isWritable := f.flags&syscall.O_ACCMODE == syscall.O_RDWR
	t.poke(scratch, fmt.Appendf(nil, "/proc/%d/fd/%d\x00", raw(syscall.SYS_GETPID), real.number))
	number := uint64(succeeded(t.inject("open", scratch, uint64(f.flags&syscall.O_ACCMODE)))) // the process has no real descriptor
	address := t.inject("mmap", a[0], a[1], a[2], a[3], number, a[5])
	t.inject("close", number)
	if address == failure(syscall.EPERM) && a[2]&syscall.PROT_EXEC != 0 {
		unsupported(t.name()+" loads the library "+real.path+" from a file system with the option noexec", "mount /dev/shm with exec")
	}
	if address >= 0 && a[2]&syscall.PROT_EXEC != 0 && strings.HasPrefix(path.Base(real.path), "libstdc++.so") {
		t.patchRandomDevice(real.path, uint64(address)-a[5])
	}
	if address >= 0 && isWritable && a[3]&syscall.MAP_SHARED != 0 {
		// The process may allow itself to write later, without a stop.
		mirror := hooked(syscall.SYS_MMAP, 0, uintptr(a[1]), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED, real.number, uintptr(a[5]))
		t.mappings = slices.Insert(t.mappings, 0, mapping{uint64(address), a[1], uintptr(succeeded(mirror))})
	}
	return address
}

// mappingAt returns the newest mapping that has had an address, or nil.
func (p *process) mappingAt(address uint64) *mapping {
	if index := slices.IndexFunc(p.mappings, func(m mapping) bool { return address-m.address < m.length }); index >= 0 {
		return &p.mappings[index]
	}
	return nil
}

func mremap(t *thread, a args) int64 {
	const mayMove = 1
	address := t.inject("mremap", a[:]...)
	if m := t.mappingAt(a[0]); m != nil && address >= 0 {
		*m = mapping{uint64(address), a[2], uintptr(hooked(syscall.SYS_MREMAP, m.mirror, uintptr(m.length), uintptr(a[2]), mayMove))}
	}
	return address
}

func init() {
	for name, signature := range forwarded {
		on(name, forwardBy(name, signature))
	}
	on("renameat2", followRenames(handlers[numberOf("renameat2")]))
	on("openat", openat)
	const noFollow, removeDir, here = 0x100, 0x200, workingDir
	for older, general := range map[string]string{"open": "openat", "access": "faccessat", "mkdir": "mkdirat", "readlink": "readlinkat", "chmod": "fchmodat"} {
		alias(older, general, func(a args) args { return args{here, a[0], a[1], a[2]} })
	}
	alias("creat", "open", func(a args) args { return args{a[0], syscall.O_CREAT | syscall.O_WRONLY | syscall.O_TRUNC, a[1]} })
	alias("stat", "newfstatat", func(a args) args { return args{here, a[0], a[1]} })
	alias("lstat", "newfstatat", func(a args) args { return args{here, a[0], a[1], noFollow} })
	alias("chown", "fchownat", func(a args) args { return args{here, a[0], a[1], a[2]} })
	alias("unlink", "unlinkat", func(a args) args { return args{here, a[0]} })
	alias("rmdir", "unlinkat", func(a args) args { return args{here, a[0], removeDir} })
	alias("rename", "renameat2", func(a args) args { return args{here, a[0], here, a[1]} })
	alias("renameat", "renameat2", func(a args) args { return args{a[0], a[1], a[2], a[3]} })
	alias("link", "linkat", func(a args) args { return args{here, a[0], here, a[1]} })
	alias("symlink", "symlinkat", func(a args) args { return args{a[0], here, a[1]} })
	on("getxattr lgetxattr fgetxattr setxattr lsetxattr fsetxattr listxattr llistxattr flistxattr", returns(failure(syscall.ENOTSUP)))
	on("memfd_create", func(t *thread, a args) int64 {
		return t.install(&file{stream: &kernelFile{number: uintptr(newMemoryFile())}, flags: syscall.O_RDWR}, 0, a[1]&1 != 0)
	})
	on("chdir", func(t *thread, a args) int64 { return t.changeDir(t.resolve(here, a[0])) })
	on("fchdir", func(t *thread, a args) int64 {
		return t.changeDir(streamOf[*kernelFile](t.process, a.int(0), syscall.ENOTDIR).path)
	})
	on("getcwd", func(t *thread, a args) int64 {
		require(uint64(len(t.dir)) < a[1], syscall.ERANGE)
		t.poke(a[0], []byte(t.dir+"\x00"))
		return int64(len(t.dir) + 1)
	})
	on("mmap", mmap)
	on("mremap", mremap)
	on("msync", func(t *thread, a args) int64 {
		if m := t.mappingAt(a[0]); m != nil {
			return hooked(syscall.SYS_MSYNC, m.mirror+uintptr(a[0]-m.address), uintptr(min(a[1], m.address+m.length-a[0])), uintptr(a[2]))
		}
		return byKernel
	})
}
