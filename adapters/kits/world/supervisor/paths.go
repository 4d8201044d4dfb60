// This file serves a traced program's system calls on paths, such as openat and renameat2. It reads
// the path from the program's memory, makes it absolute, and repeats the call in the supervisor's own
// process. There, package disk intercepts it, and redirects it to the server's private files.

package supervisor

import (
	"fmt"
	"math"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"unsafe"

	"raftref/goroutines/disk"
)

// The flags that package syscall lacks.
const (
	largeFile, onlyPath, unnamed               = 0x8000, 0x200000, 0x400000 // of open(2)
	noFollow, removeDir, byEffectiveID, follow = 0x100, 0x200, 0x200, 0x400
	noMount, emptyPath, syncsStatus            = 0x800, 0x1000, 0x6000
	noReplace, exchange                        = 1, 2       // of rename(2)
	keepSize, punchHole, zeroRange             = 1, 2, 0x10 // of fallocate(2)
	memoryFileClosesOnExec, memoryFileFlags    = 1, 0x1b
)

// workingDir is AT_FDCWD.
const workingDir = 1<<64 - 100

// forwarded has the calls that need only their arguments translated. In a signature, each word is an argument:
//
//	n     a number                      at    a directory's descriptor, and a path: two arguments
//	fd    a descriptor                  path  a path
//	text  a C string                    >120  120 bytes that the call writes
//	>n    a buffer that it fills, and its size: two arguments
var forwarded = map[string]string{
	"statfs": "path >120", "fstatfs": "fd >120", "truncate": "path n",
	"syncfs": "fd", "sync": "", "fchmod": "fd n", "fchown": "fd n n", "fchownat": "at n n n",
}

// forwardBy returns the handler for a call with such a signature.
func forwardBy(name, signature string) handler {
	trap, words := uintptr(numberOf(name)), strings.Fields(signature)
	return func(t *thread, a args) int64 {
		// own has the arguments for the supervisor's call, and buffers the memory to which they
		// point.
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
			case word == "n":
				own = append(own, uintptr(a[position]))
			case word == "fd":
				own = append(own, t.real(a.int(position)))
			case word == "text":
				pass([]byte(t.text(a[position]) + "\x00"))
			case word == "path":
				pass([]byte(t.resolve(workingDir, a[position]) + "\x00"))
			// An empty path means the descriptor itself. Any other is passed as an absolute path.
			case word == "at" && t.isItself(a[position], a[position+1]):
				own = append(own, t.real(a.int(position)))
				pass([]byte{0})
			case word == "at":
				own = append(own, workingDir)
				pass([]byte(t.resolve(a[position], a[position+1]) + "\x00"))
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
func (p *process) real(number int) uintptr { return p.file(number).real() }

func (f *file) real() uintptr {
	if k := f.kernel(); k != nil {
		return k.number
	}
	if _, isSocket := f.stream.(*socket); isSocket {
		return uintptr(standIns()[0][0])
	}
	return uintptr(standIns()[1][0])
}

// kernel returns the real file or pipe behind a file, or nil.
func (f *file) kernel() *kernelFile {
	if s, isReal := f.stream.(interface{ itself() *kernelFile }); isReal {
		return s.itself()
	}
	return nil
}

func (k *kernelFile) itself() *kernelFile { return k }

// isItself reports whether a directory and a path stand for the descriptor itself, as with AT_EMPTY_PATH.
func (t *thread) isItself(dir, address uint64) bool {
	return int32(dir) >= 0 && (address == 0 || t.text(address) == "")
}

// absolute returns the absolute form of a path, which may be relative to a directory.
func (t *thread) absolute(dir uint64, name string) string {
	base := t.dir
	require(name != "", syscall.ENOENT)
	if path.IsAbs(name) {
		base = "/"
	} else if uint32(dir) != workingDir&math.MaxUint32 {
		base = streamOf[*kernelFile](t.process, int(int32(dir)), syscall.ENOTDIR).path
	}
	if end := strings.LastIndex(name+"/", "/../"); end > 0 { // after a symbolic link, that is the parent of its target
		if target, err := filepath.EvalSymlinks(base + "/" + name[:end]); err == nil {
			base, name = target, name[end:]
		}
	}
	return t.inProc(path.Join(base, name))
}

// locate is absolute, but follows the links of /proc to the process's files.
func (t *thread) locate(dir uint64, name string) string { return t.followProc(t.absolute(dir, name)) }

// resolve is locate for a path in the memory of the process.
func (t *thread) resolve(dir, address uint64) string { return t.locate(dir, t.text(address)) }

// onPath makes a call whose arguments begin with a directory and a path.
//
//go:uintptrescapes
func (p *process) onPath(trap uintptr, name string, rest ...uintptr) int64 {
	var a [3]uintptr
	copy(a[:], rest)
	return p.onDisk(func() int64 {
		return hooked(trap, workingDir, uintptr(unsafe.Pointer(unsafe.StringData(name+"\x00"))), a[0], a[1], a[2])
	})
}

// unnamedDir has the files of O_TMPFILE until they get a name, or are closed.
const unnamedDir = "/raft-ref/unnamed/"

var unnamedFiles int

func isUnnamed(name string) bool { return strings.HasPrefix(name, unnamedDir) }

// open returns a new descriptor for an absolute path, or an error. The path may name an open file
// (/proc/self/fd/3), a simulated file of the machine (/etc/hosts), or a file on the disk.
func (t *thread) open(name string, flags int, mode uint64) int64 {
	// These flags act only during the call. The file keeps the others.
	const usedUp = syscall.O_CREAT | syscall.O_EXCL | syscall.O_NOCTTY | syscall.O_TRUNC | syscall.O_CLOEXEC
	t.requireFreeDescriptor()
	closesOnExec, kept, own := flags&syscall.O_CLOEXEC != 0, flags&^usedUp|largeFile, t.descriptorAt(name)
	if flags&onlyPath != 0 {
		kept &= onlyPath | syscall.O_DIRECTORY | syscall.O_NOFOLLOW
	}
	if own != nil && own.isStream {
		return t.install(own, 0, closesOnExec)
	}
	var number int64
	isTemporary := flags&unnamed != 0
	if name = t.followProc(name); own != nil && !isTemporary {
		number = t.onDisk(func() int64 { return own.kernel().reopen(flags) })
	} else if text, exists := machineFile(name); exists {
		number = newMemoryFile(0)
		syscall.Pwrite(int(number), []byte(text), 0)
	} else {
		if isTemporary {
			require(flags&syscall.O_ACCMODE != syscall.O_RDONLY, syscall.EINVAL)
			require(t.statusOf(name, 0).Mode&syscall.S_IFMT == syscall.S_IFDIR, syscall.ENOTDIR)
			disk.Sparing(func() { os.MkdirAll(unnamedDir, 0o700) })
			unnamedFiles++
			name, flags = fmt.Sprint(unnamedDir, setup.Life, "-", unnamedFiles), flags&^(unnamed|syscall.O_DIRECTORY)|syscall.O_CREAT
		}
		if number = t.openReally(name, flags, mode&^t.umask); number < 0 {
			return number
		}
	}
	k := newKernelFile(number, name)
	k.isTemporary = isTemporary
	if k.kind == syscall.S_IFIFO && flags&onlyPath == 0 {
		return t.joinNamedPipe(k, kept, closesOnExec)
	}
	return t.install(&file{stream: k, flags: kept}, 0, closesOnExec)
}

// openReally returns a descriptor of the supervisor's own, or else the result of the call.
func (t *thread) openReally(name string, flags int, mode uint64) int64 {
	isKernels := strings.HasPrefix(name, "/proc/") || strings.HasPrefix(name, "/sys/")
	require(!hiddenFile.MatchString(name), syscall.ENOENT)
	require(flags&syscall.O_ACCMODE == syscall.O_RDONLY || !isKernels, syscall.EACCES)
	if name == "/dev/ptmx" {
		decline(name, syscall.ENOENT)
	}
	isNew := false
	if flags&syscall.O_CREAT != 0 {
		disk.Sparing(func() { isNew = syscall.Access(name, syscall.F_OK) != nil })
	}
	for {
		// O_NONBLOCK keeps a named pipe or a device from stopping the supervisor.
		number := t.onPath(syscall.SYS_OPENAT, name, uintptr(flags|privately), uintptr(mode))
		if number >= 0 && isNew {
			touchParent(name)
		}
		// ENXIO says that a named pipe has no reader. A blocking open waits for one, and tries
		// again.
		if number != failure(syscall.ENXIO) || flags&syscall.O_NONBLOCK != 0 {
			return number
		}
		status := t.statusOf(name, 0)
		require(status.Mode&syscall.S_IFMT == syscall.S_IFIFO, syscall.ENXIO)
		if t.await(never, func() bool { return namedPipes[idOf(status)].has(false) }) != 0 {
			return t.restartOrFail()
		}
	}
}

// reopen returns a descriptor of the supervisor's own for the same file, with a position and flags of its own.
func (k *kernelFile) reopen(flags int) int64 {
	if flags&unnamed != 0 {
		flags &^= unnamed | syscall.O_DIRECTORY
	}
	flags = flags&^(syscall.O_CREAT|syscall.O_EXCL|syscall.O_NOFOLLOW) | privately
	open := func(call func(uintptr, ...uintptr) int64, name *byte) int64 {
		defer runtime.KeepAlive(name)
		return succeeded(call(syscall.SYS_OPENAT, workingDir, uintptr(unsafe.Pointer(name)), uintptr(flags)))
	}
	if k.rawStatus().Nlink == 0 { // nothing of it can outlast a crash
		return open(raw, must(syscall.BytePtrFromString(fmt.Sprint("/proc/self/fd/", k.number))))
	}
	return open(hooked, must(syscall.BytePtrFromString(k.name())))
}

// name returns the path of an open file. It is not known if only another hard link is left.
func (k *kernelFile) name() string {
	var named syscall.Stat_t
	if disk.Sparing(func() { syscall.Stat(k.path, &named) }); idOf(named) != k.fileID {
		decline("of a file that has lost its name", syscall.ENOENT)
	}
	return k.path
}

// openat2 serves the calls that restrict nothing.
// The arguments are (dirFd, *path, *how, size).
func openat2(t *thread, a args) int64 {
	how := get[struct{ flags, mode, restrictions uint64 }](t.process, a[2])
	if how.restrictions != 0 {
		decline(fmt.Sprintf("%#x", how.restrictions), syscall.ENOSYS)
	}
	return handlers[syscall.SYS_OPENAT](t, args{a[0], a[1], how.flags, how.mode})
}

func newMemoryFile(flags uint64) int64 {
	return succeeded(raw(uintptr(numberOf("memfd_create")), uintptr(unsafe.Pointer(new(byte))), uintptr(flags|memoryFileClosesOnExec)))
}

func (t *thread) changeDir(name string) int64 {
	require(t.statusOf(name, 0).Mode&syscall.S_IFMT == syscall.S_IFDIR, syscall.ENOTDIR)
	t.dir = must(filepath.EvalSymlinks(name))
	return 0
}

// changesNames returns the handler for a call that changes directories, given the positions of its paths.
func changesNames(serve handler, positions ...int) handler {
	return func(t *thread, a args) int64 {
		result := succeeded(serve(t, a))
		for _, position := range positions {
			touchParent(t.resolve(a[position-1], a[position]))
		}
		return result
	}
}

func (t *thread) makeNode(name string, mode uint64) int64 {
	result := t.onPath(syscall.SYS_MKNODAT, name, uintptr(mode&^t.umask))
	if result == 0 {
		touchParent(name)
	}
	return result
}

var renameTrap = uintptr(numberOf("renameat2"))

// rename keeps open files and working directories, which are known by their paths.
func (t *thread) rename(from, to string, flags uint64) int64 {
	target := must(syscall.BytePtrFromString(to))
	succeeded(t.onPath(renameTrap, from, workingDir, uintptr(unsafe.Pointer(target)), uintptr(flags)))
	paths := map[*string]bool{} // descriptors share files
	for _, p := range processes {
		paths[&p.dir] = true
		for _, d := range p.descriptors {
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
		} else if flags&exchange != 0 && strings.HasPrefix(*name+"/", to+"/") {
			*name = from + (*name)[len(to):]
		}
	}
	touchParent(from)
	touchParent(to)
	return 0
}

// linkat serves linkat(oldDirFd, *oldPath, newDirFd, *newPath, flags).
func linkat(t *thread, a args) int64 {
	from, to := t.pathOf(a[0], a[1], a[4]), t.resolve(a[2], a[3])
	// A file of O_TMPFILE gets its first name.
	if isUnnamed(from) {
		return t.rename(from, to, noReplace)
	}
	if strings.HasPrefix(from, "/proc/") {
		decline("of a file without a name", syscall.ENOENT)
	}
	target := must(syscall.BytePtrFromString(to))
	succeeded(t.onPath(syscall.SYS_LINKAT, from, workingDir, uintptr(unsafe.Pointer(target)), uintptr(a[4]&follow)))
	touchParent(to)
	return 0
}

// pathOf is resolve for a call that may have the flag AT_EMPTY_PATH.
func (t *thread) pathOf(dir, address, flags uint64) string {
	switch {
	case flags&emptyPath == 0 || address != 0 && t.text(address) != "":
		return t.resolve(dir, address)
	case int32(dir) < 0:
		return t.dir
	}
	return t.followProc(fmt.Sprintf("/proc/%d/fd/%d", t.pid, int32(dir)))
}

func init() {
	for name, signature := range forwarded {
		on(name, forwardBy(name, signature))
	}
	// openat(dirFd, *path, flags, mode)
	on("openat", func(t *thread, a args) int64 { return t.open(t.absolute(a[0], t.text(a[1])), a.int(2), a[3]) })
	on("openat2", openat2)
	// renameat2(oldDirFd, *oldPath, newDirFd, *newPath, flags)
	on("renameat2", func(t *thread, a args) int64 { return t.rename(t.resolve(a[0], a[1]), t.resolve(a[2], a[3]), a[4]) })
	on("linkat", linkat)
	// unlinkat(dirFd, *path, flags) and symlinkat(*target, dirFd, *path)
	on("unlinkat", changesNames(forwardBy("unlinkat", "at n"), 1))
	on("symlinkat", changesNames(forwardBy("symlinkat", "text at"), 2))
	// mknodat(dirFd, *path, mode) and mkdirat(dirFd, *path, mode)
	on("mknodat", func(t *thread, a args) int64 { return t.makeNode(t.resolve(a[0], a[1]), a[2]) })
	on("mkdirat", func(t *thread, a args) int64 {
		name := t.resolve(a[0], a[1])
		succeeded(t.onPath(syscall.SYS_MKDIRAT, name, uintptr(a[2]&^t.umask)))
		touch(name)
		touchParent(name)
		return 0
	})
	on("readlinkat", readsProcLinks(forwardBy("readlinkat", "at >n")))
	on("getdents64", listsProc(forwardBy("getdents64", "fd >n")))
	for _, name := range []string{"fsync", "fdatasync"} {
		forward := forwardBy(name, "fd")
		on(name, func(t *thread, a args) int64 {
			t.usableFile(a.int(0))
			result := forward(t, a)
			client.seeSync(t)
			return result
		})
	}
	seek := forwardBy("lseek", "fd n n")
	// lseek(fd, offset, whence)
	on("lseek", func(t *thread, a args) int64 {
		// Package disk reorders the entries of a directory, whose offsets then mean nothing.
		if k := t.file(a.int(0)).kernel(); k != nil && k.kind == syscall.S_IFDIR && a[1] != 0 {
			decline("within a directory", syscall.EINVAL)
		}
		return seek(t, a)
	})
	// umask(mask) returns the old mask.
	on("umask", func(t *thread, a args) int64 {
		defer func() { t.umask = a[0] & 0o777 }()
		return int64(t.umask)
	})
	// memfd_create(*name, flags)
	on("memfd_create", func(t *thread, a args) int64 {
		created := &file{stream: newKernelFile(newMemoryFile(a[1]), ""), flags: syscall.O_RDWR | largeFile}
		return t.install(created, 0, a[1]&memoryFileClosesOnExec != 0)
	})
	on("chdir", func(t *thread, a args) int64 { return t.changeDir(t.resolve(workingDir, a[0])) })
	on("fchdir", func(t *thread, a args) int64 {
		return t.changeDir(streamOf[*kernelFile](t.process, a.int(0), syscall.ENOTDIR).path)
	})
	// getcwd(*buffer, size)
	on("getcwd", func(t *thread, a args) int64 {
		require(uint64(len(t.dir)) < a[1], syscall.ERANGE)
		t.poke(a[0], []byte(t.dir+"\x00"))
		return int64(len(t.dir) + 1)
	})

	// The older calls lack the directories or the flags of the general ones.
	const here = workingDir
	for older, general := range map[string]string{"open": "openat", "mkdir": "mkdirat", "mknod": "mknodat", "readlink": "readlinkat"} {
		alias(older, general, func(a args) args { return args{here, a[0], a[1], a[2]} })
	}
	alias("creat", "open", func(a args) args { return args{a[0], syscall.O_CREAT | syscall.O_WRONLY | syscall.O_TRUNC, a[1]} })
	alias("chown", "fchownat", func(a args) args { return args{here, a[0], a[1], a[2]} })
	alias("lchown", "fchownat", func(a args) args { return args{here, a[0], a[1], a[2], noFollow} })
	alias("unlink", "unlinkat", func(a args) args { return args{here, a[0]} })
	alias("rmdir", "unlinkat", func(a args) args { return args{here, a[0], removeDir} })
	alias("rename", "renameat2", func(a args) args { return args{here, a[0], here, a[1]} })
	alias("renameat", "renameat2", func(a args) args { return args{a[0], a[1], a[2], a[3]} })
	alias("link", "linkat", func(a args) args { return args{here, a[0], here, a[1]} })
	alias("symlink", "symlinkat", func(a args) args { return args{a[0], here, a[1]} })
}
