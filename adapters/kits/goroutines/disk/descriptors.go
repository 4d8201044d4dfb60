package disk

import (
	"maps"
	"slices"
	"strings"
	"syscall"

	"raftref/goroutines/wall"
)

// A descriptor is a file or directory that the server has opened by its path.
type descriptor struct {
	path      string
	isPrivate bool
	// file is nil unless the descriptor can write a private regular file.
	file  *file
	flags int
	// knownFailures is the value of failedSyncs when it was opened, or last synced.
	knownFailures int
	// nextErrors has the errors for the rest of a short write or read.
	nextErrors [classes]syscall.Errno
	// realEntries has the rest of a private directory's listing; see list.
	realEntries [][]byte
}

var descriptors = map[int]*descriptor{}

const keepSize = 1 // FALLOC_FL_KEEP_SIZE

// These are positions in the arguments of pread and pwrite. Plain read and write end at the count.
const countAt, offsetAt = 2, 3

func interceptDescriptors() {
	on := func(trap uintptr, handler func(wall.Call, *descriptor) (uintptr, syscall.Errno), pointers ...int) {
		intercept(trap, wall.OnDescriptor(func(c wall.Call) (uintptr, syscall.Errno) {
			if d := descriptors[c.Descriptor()]; d != nil {
				return handler(c, d)
			}
			return c.Kernel()
		}), pointers...)
	}
	for _, trap := range []uintptr{syscall.SYS_WRITE, syscall.SYS_WRITEV, syscall.SYS_PWRITE64, syscall.SYS_PWRITEV} {
		on(trap, write, 1)
	}
	on(syscall.SYS_READ, read, 1)
	on(syscall.SYS_PREAD64, read, 1)
	on(syscall.SYS_FSYNC, fsync)
	on(syscall.SYS_FDATASYNC, fsync)
	on(syscall.SYS_FTRUNCATE, ftruncate)
	on(syscall.SYS_FALLOCATE, fallocate)
	on(syscall.SYS_CLOSE, closeDescriptor)
	on(syscall.SYS_DUP, duplicate)
	on(syscall.SYS_FCNTL, fcntl, 2)
	on(syscall.SYS_FCHDIR, func(_ wall.Call, d *descriptor) (uintptr, syscall.Errno) { return changeDir(d.path) })
	on(syscall.SYS_FSTAT, fstat, 1)
	on(syscall.SYS_FSTATFS, func(c wall.Call, _ *descriptor) (uintptr, syscall.Errno) { return statfs(c) }, 1)
	on(syscall.SYS_GETDENTS64, list, 1)
	on(syscall.SYS_FCHMOD, changeAttribute)
	on(syscall.SYS_FCHOWN, changeAttribute)
	on(syscall.SYS_FSETXATTR, changeAttribute, 1, 2)
	on(syscall.SYS_FREMOVEXATTR, changeAttribute, 1)
	for _, trap := range duplicatingTraps {
		intercept(trap, duplicateOnto)
	}
	intercept(syscall.SYS_SYNC, syncAll)
	intercept(sysSyncfs, syncAll)
	// It promises nothing about metadata or the disk's cache.
	intercept(syscall.SYS_SYNC_FILE_RANGE, func(wall.Call) (uintptr, syscall.Errno) { return 0, 0 })
	// Package os, like other callers, then falls back to plain writes.
	for _, trap := range []uintptr{sysCopyFileRange, sysPwritev2, syscall.SYS_SENDFILE, syscall.SYS_SPLICE} {
		intercept(trap, func(wall.Call) (uintptr, syscall.Errno) { return 0, syscall.EINVAL })
	}
}

// mayChange pauses before a change, and returns whether the descriptor is then an open private file.
func (d *descriptor) mayChange(c wall.Call) bool {
	if d.file == nil {
		return false
	}
	pause()
	return descriptors[c.Descriptor()] == d
}

// read seeds the random devices, which older programs open by themselves.
func read(c wall.Call, d *descriptor) (uintptr, syscall.Errno) {
	if d.path != "/dev/urandom" && d.path != "/dev/random" {
		if errno := d.failRead(&c); errno != 0 {
			return 0, errno
		}
		return c.Kernel()
	}
	data := c.Buffer()
	for i := range data {
		data[i] = byte(random.Uint32())
	}
	return uintptr(len(data)), 0
}

func write(c wall.Call, d *descriptor) (uintptr, syscall.Errno) {
	isTracked := d.mayChange(c)
	if isTracked {
		if errno := d.failWrite(&c); errno != 0 {
			return 0, errno
		}
	}
	count, errno := c.Kernel()
	if !isTracked || errno != 0 || count == 0 {
		return count, errno
	}
	var end int64
	switch {
	case d.flags&syscall.O_APPEND != 0:
		end = d.file.live.size()
	case c.Trap == syscall.SYS_WRITE || c.Trap == syscall.SYS_WRITEV:
		end = must(syscall.Seek(c.Descriptor(), 0, 1))
	default:
		end = int64(c.Args[offsetAt] + count)
	}
	start := end - int64(count)
	if !stores && !d.file.isLog {
		first := buffer[:min(int(count), len(buffer))]
		d.file.live.read(first, start)
		if d.file.isLog = isLogLine(first) || strings.HasSuffix(d.path, ".pid"); !d.file.isLog && !IsStarting {
			noteStore()
		}
	}
	d.file.wrote(span{start, end})
	changed(Change{Kind: Write, File: d.path, IsTearable: start/sector != (end-1)/sector})
	if d.flags&syscall.O_DSYNC != 0 && descriptors[c.Descriptor()] == d { // O_SYNC includes this bit
		if errno := d.file.sync(d, pagesOf(span{start, end})); errno != 0 {
			if descriptors[c.Descriptor()] == d && (c.Trap == syscall.SYS_WRITE || c.Trap == syscall.SYS_WRITEV) {
				must(syscall.Seek(c.Descriptor(), start, 0)) // a write that fails does not move the position
			}
			return 0, errno
		}
	}
	return count, 0
}

func fsync(c wall.Call, d *descriptor) (uintptr, syscall.Errno) {
	// A sync holds for the file, even by a descriptor that cannot write.
	if d.isPrivate && files[status(c.Descriptor()).Ino] != nil && isRegular(c.Descriptor()) {
		f := track(c.Descriptor(), false)
		defer f.release()
		pause()
		return 0, f.sync(d, everything)
	}
	if d.isPrivate && !settings.IsLenient && isRegular(c.Descriptor()) { // only its name can be unsynced
		keepNamesOf(status(c.Descriptor()).Ino)
	}
	if (settings.losesNames() || mayFail(Syncs)) && status(c.Descriptor()).Mode&syscall.S_IFMT == syscall.S_IFDIR {
		return 0, syncDir(d.path)
	}
	return 0, 0
}

func syncDir(name string) syscall.Errno {
	errno := failure(Syncs, "a sync of the directory", name)
	if inode := inodeOf(private(name)); errno == 0 && settings.losesNames() {
		syncing(name, func() { keepDir(inode) })
	}
	return errno
}

func syncAll(wall.Call) (uintptr, syscall.Errno) {
	syncing("all files", keepAll)
	return 0, 0
}

func keepAll() {
	keepNames(func(*nameChange) bool { return true })
	for _, inode := range slices.Sorted(maps.Keys(files)) {
		if f := files[inode]; f.users > 0 {
			f.keep(everything)
		} else { // a file without a copy is durable
			syscall.Unlink(syncedPath(inode))
			delete(files, inode)
		}
	}
}

func ftruncate(c wall.Call, d *descriptor) (uintptr, syscall.Errno) {
	length := int64(c.Args[1])
	if !d.mayChange(c) {
		return c.Kernel()
	}
	if errno := d.failResize(length); errno != 0 {
		return 0, errno
	}
	return 0, d.resize(c.Descriptor(), length)
}

// failResize returns the error of a truncation, or 0. One that changes nothing never fails.
func (d *descriptor) failResize(size int64) syscall.Errno {
	if !mayFail(Writes) || size == d.file.live.size() {
		return 0
	}
	return failureToFree("a truncation of", d.path)
}

func (d *descriptor) resize(number int, size int64) syscall.Errno {
	before := d.file.live.size()
	if err := syscall.Ftruncate(number, size); err != nil || size == before {
		return errnoOf(err)
	}
	d.file.resized(before, size)
	changed(Change{Kind: Truncate, File: d.path})
	return 0
}

// fallocate reserves no memory, so a large file stays cheap.
func fallocate(c wall.Call, d *descriptor) (uintptr, syscall.Errno) {
	const punchHole, zeroRange = 0x02, 0x10
	mode, offset, length := c.Int(1), int64(c.Args[2]), int64(c.Args[3])
	s := span{offset, offset + length}
	if !d.mayChange(c) || s.from < 0 || s.to <= s.from {
		return c.Kernel()
	}
	if mode&^(keepSize|punchHole|zeroRange) != 0 {
		return 0, syscall.EOPNOTSUPP
	}
	if errno := failure(Writes, "an allocation in", d.path); errno != 0 {
		return 0, errno
	}
	if mode&(punchHole|zeroRange) != 0 {
		for _, extent := range d.file.live.extents(s) {
			d.file.wrote(extent)
		}
		if err := syscall.Fallocate(c.Descriptor(), punchHole|keepSize, s.from, s.to-s.from); err != nil {
			return 0, errnoOf(err)
		}
	}
	if mode&keepSize == 0 && s.to > d.file.live.size() {
		return 0, d.resize(c.Descriptor(), s.to)
	}
	return 0, 0
}

func closeDescriptor(c wall.Call, d *descriptor) (uintptr, syscall.Errno) {
	if d.file != nil {
		reportCall("close", d.path, "")
	}
	setDescriptor(c.Descriptor(), nil)
	return c.Kernel()
}

func setDescriptor(number int, d *descriptor) {
	if d != nil && d.file != nil {
		d.file.users++
	}
	if old := descriptors[number]; old != nil && old.file != nil {
		old.file.release()
	}
	if descriptors[number] = d; d == nil {
		delete(descriptors, number)
	}
}

func duplicate(c wall.Call, d *descriptor) (uintptr, syscall.Errno) {
	number, errno := c.Kernel()
	if errno == 0 {
		setDescriptor(int(number), d)
	}
	return number, errno
}

// duplicateOnto keeps the standard output and error, which carry the text of a crash to the world.
func duplicateOnto(c wall.Call) (uintptr, syscall.Errno) {
	if target := c.Int(1); target == syscall.Stdout || target == syscall.Stderr {
		return uintptr(target), 0
	}
	return duplicate(c, descriptors[c.Descriptor()])
}

func fcntl(c wall.Call, d *descriptor) (uintptr, syscall.Errno) {
	switch command, argument := c.Int(1), c.Int(2); command {
	case syscall.F_DUPFD, syscall.F_DUPFD_CLOEXEC:
		return duplicate(c, d)
	case syscall.F_SETFL:
		d.flags = d.flags&^syscall.O_APPEND | argument&syscall.O_APPEND
	}
	return c.Kernel()
}

func changeAttribute(c wall.Call, d *descriptor) (uintptr, syscall.Errno) {
	if !d.isPrivate {
		refuseChange(d.path)
	}
	return c.Kernel()
}

func isRegular(descriptor int) bool { return status(descriptor).Mode&syscall.S_IFMT == syscall.S_IFREG }

func errnoOf(err error) syscall.Errno {
	errno, _ := err.(syscall.Errno)
	return errno
}
