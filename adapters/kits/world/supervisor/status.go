// This file serves a traced program's calls that read or change the status of a file, such as statx
// and utimensat: its times, mode, size on the disk and attributes. The times are virtual, so that a
// run can be repeated.

package supervisor

import (
	"path"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"raftref/goroutines/disk"
)

// reserved has the end of the space that this life has allocated in each file. Package disk reserves no memory.
var reserved = map[fileID]int64{}

// completed returns a status with what only the supervisor knows of the file.
func completed(status syscall.Stat_t, name string) syscall.Stat_t {
	status.Blocks = max(status.Blocks, (reserved[idOf(status)]+page-1)/page*page/sector)
	if isUnnamed(name) {
		status.Nlink = 0
	}
	return status
}

func (t *thread) statusOf(name string, flags uint64) (status syscall.Stat_t) {
	succeeded(t.onPath(syscall.SYS_NEWFSTATAT, name, uintptr(unsafe.Pointer(&status)), uintptr(flags&noFollow)))
	if text, exists := machineFile(name); exists && !strings.HasPrefix(name, "/proc/") {
		status.Size = int64(len(text))
	}
	return completed(status, name)
}

// statusAt returns the status for the arguments of fstatat(2).
func (t *thread) statusAt(dir, address, flags uint64) (status syscall.Stat_t) {
	if flags&emptyPath == 0 || !t.isItself(dir, address) {
		return t.statusOf(t.pathOf(dir, address, flags), flags)
	}
	f, name := t.file(int(int32(dir))), ""
	if k, isReal := f.stream.(*kernelFile); isReal {
		name = k.path
	}
	succeeded(hooked(syscall.SYS_FSTAT, f.real(), uintptr(unsafe.Pointer(&status))))
	return completed(status, name)
}

// An extendedStatus is a struct statx.
type extendedStatus struct {
	mask, blockSize                          uint32
	attributes                               uint64
	links, user, group, mode                 uint32
	inode                                    uint64
	size, blocks, _                          int64
	accessed, _, changed, modified           syscall.Timespec
	specialMajor, specialMinor, major, minor uint32
	_                                        uint64
	memoryAlignment, offsetAlignment         uint32
	_                                        [12]uint64
}

// statx serves statx(dirFd, *path, flags, wantedFields, *status).
func statx(t *thread, a args) int64 {
	// These are STATX_BASIC_STATS and STATX_DIOALIGN.
	const basics, alignments = 0x7ff, 0x2000
	s := t.statusAt(a[0], a[1], a[2])
	split := func(device uint64) (major, minor uint32) {
		return uint32(device >> 8 & 0xfff), uint32(device&0xff | device>>12&0xffffff00)
	}
	extended := extendedStatus{
		mask: basics, blockSize: uint32(s.Blksize), links: uint32(s.Nlink), user: s.Uid, group: s.Gid, mode: s.Mode,
		inode: s.Ino, size: s.Size, blocks: s.Blocks, accessed: s.Atim, changed: s.Ctim, modified: s.Mtim,
	}
	extended.specialMajor, extended.specialMinor = split(s.Rdev)
	extended.major, extended.minor = split(s.Dev)
	if a[3]&alignments != 0 && s.Mode&syscall.S_IFMT == syscall.S_IFREG {
		extended.mask, extended.memoryAlignment, extended.offsetAlignment = basics|alignments, sector, sector
	}
	put(t.process, a[4], extended)
	return 0
}

func now() syscall.Timespec { return syscall.NsecToTimespec(time.Now().UnixNano()) }

// touch sets the time of a file's last change to the virtual time.
func touch(name string) {
	times := disk.Times(now())
	syscall.UtimesNano(name, times[:])
}

func touchParent(name string) { touch(path.Dir(name)) }

// setTime sets the time of a file's last change, given the arguments of utimensat(2). The time of access follows it.
func (t *thread) setTime(dir, address uint64, modified syscall.Timespec, flags uint64) int64 {
	const isNow, isOmitted = 1<<30 - 1, 1<<30 - 2
	name := t.pathOf(dir, address, flags|when[uint64](address == 0, emptyPath))
	switch modified.Nsec {
	case isNow:
		modified = now()
	case isOmitted:
		modified = t.statusOf(name, flags).Mtim
	}
	if strings.HasPrefix(name, "/proc/") { // a file without a name
		return 0
	}
	times := disk.Times(modified)
	return t.onPath(syscall.SYS_UTIMENSAT, name, uintptr(unsafe.Pointer(&times)), uintptr(flags&noFollow))
}

// secondTime returns the second struct timespec of an array, with a fraction in some unit, or the present for a null pointer.
func (t *thread) secondTime(address uint64, unit time.Duration) syscall.Timespec {
	if address == 0 {
		return now()
	}
	given := getAll[syscall.Timespec](t.process, address, 2)[1]
	return syscall.Timespec{Sec: given.Sec, Nsec: given.Nsec * int64(unit)}
}

// fallocate serves fallocate(fd, mode, offset, length).
func fallocate(t *thread, a args) int64 {
	f, mode := t.usableFile(a.int(0)), a.int(1)
	require(mode&punchHole == 0 || mode == punchHole|keepSize || int64(a[3]) <= 0, syscall.EOPNOTSUPP)
	succeeded(t.onDisk(func() int64 {
		return hooked(syscall.SYS_FALLOCATE, f.real(), uintptr(mode), uintptr(a[2]), uintptr(a[3]))
	}))
	if k, isReal := f.stream.(*kernelFile); isReal {
		reserved[k.fileID] = when(mode&punchHole == 0, max(reserved[k.fileID], int64(a[2]+a[3])))
	}
	return 0
}

func init() {
	// newfstatat(dirFd, *path, *status, flags)
	on("newfstatat", func(t *thread, a args) int64 {
		put(t.process, a[2], t.statusAt(a[0], a[1], a[3]))
		return 0
	})
	// fstat(fd, *status)
	on("fstat", func(t *thread, a args) int64 {
		require(a.int(0) >= 0, syscall.EBADF)
		put(t.process, a[1], t.statusAt(a[0], 0, emptyPath))
		return 0
	})
	on("statx", statx)
	// faccessat2(dirFd, *path, mode, flags), and the same for fchmodat2
	on("faccessat2", func(t *thread, a args) int64 {
		name := t.pathOf(a[0], a[1], a[3])
		if a[3]&noFollow != 0 && t.statusOf(name, a[3]).Mode&syscall.S_IFMT == syscall.S_IFLNK {
			return 0
		}
		return t.onPath(syscall.SYS_FACCESSAT, name, uintptr(a[2]))
	})
	on("fchmodat2", func(t *thread, a args) int64 {
		name := t.pathOf(a[0], a[1], a[3])
		require(a[3]&noFollow == 0 || t.statusOf(name, a[3]).Mode&syscall.S_IFMT != syscall.S_IFLNK, syscall.EOPNOTSUPP)
		return t.onPath(syscall.SYS_FCHMODAT, name, uintptr(a[2]))
	})
	// utimensat(dirFd, *path, *times, flags), futimesat(dirFd, *path, *times) and utime(*path,
	// *times). The times are those of the last access and of the last change.
	on("utimensat", func(t *thread, a args) int64 { return t.setTime(a[0], a[1], t.secondTime(a[2], time.Nanosecond), a[3]) })
	on("futimesat", func(t *thread, a args) int64 { return t.setTime(a[0], a[1], t.secondTime(a[2], time.Microsecond), 0) })
	on("utime", func(t *thread, a args) int64 {
		if a[1] == 0 {
			return t.setTime(workingDir, a[0], now(), 0)
		}
		return t.setTime(workingDir, a[0], syscall.Timespec{Sec: get[int64](t.process, a[1]+8)}, 0)
	})
	on("fallocate", fallocate)
	truncate := forwardBy("ftruncate", "fd n")
	// ftruncate(fd, length)
	on("ftruncate", func(t *thread, a args) int64 {
		if k, isReal := t.file(a.int(0)).stream.(*kernelFile); isReal && reserved[k.fileID] > int64(a[1]) {
			reserved[k.fileID] = int64(a[1])
		}
		return truncate(t, a)
	})
	// No file has extended attributes, since the calls that set them are declined.
	for list, result := range map[string]int64{"getxattr": failure(syscall.ENODATA), "listxattr": 0} {
		for prefix, flags := range map[string]uint64{"": 0, "l": noFollow} {
			on(prefix+list, func(t *thread, a args) int64 {
				t.statusAt(workingDir, a[0], flags)
				return result
			})
		}
		on("f"+list, func(t *thread, a args) int64 {
			t.file(a.int(0))
			return result
		})
	}

	// The older calls lack the directory or the flags of the general ones.
	const here = workingDir
	alias("stat", "newfstatat", func(a args) args { return args{here, a[0], a[1]} })
	alias("lstat", "newfstatat", func(a args) args { return args{here, a[0], a[1], noFollow} })
	alias("utimes", "futimesat", func(a args) args { return args{here, a[0], a[1]} })
	for older, general := range map[string]string{"access": "faccessat2", "chmod": "fchmodat2"} {
		alias(older, general, func(a args) args { return args{here, a[0], a[1]} })
		alias(strings.TrimSuffix(general, "2"), general, func(a args) args { return args{a[0], a[1], a[2]} })
	}
}
