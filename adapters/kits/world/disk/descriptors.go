// This file simulates the system calls that a Raft server makes on its open files: write, fsync,
// ftruncate and the like. Its purpose is to know which bytes are written but not yet synced, so that a
// simulated power loss can take them (power.go). It also injects errors (errors.go).
//
// The code runs inside the server's process. Package wall catches each system call, and passes it to
// the handler that interceptDescriptors has registered. Most handlers make the real call, by
// c.Kernel(), and note its effect in a file (file.go). For example:
//
//	write(fd, 100 bytes)  the real file grows, and bytes 0 to 100 are noted as unsynced
//	fsync(fd)             no real sync is made; those bytes are copied to the file's durable version
//
// A file is private if it is in this server's own directory, where all its writes are redirected
// (locate.go). Other files are read-only. The world is the parent process, which runs the cluster. It
// hears of each change, and may crash the server right there. Other goroutines run during a pause or a
// sync, so a handler must then check that its descriptor is still open.

package disk

import (
	"io"
	"maps"
	"slices"
	"syscall"

	"raftref/goroutines/wall"
)

// A descriptor is a file or directory that the server has opened by its path.
type descriptor struct {
	path      string
	isPrivate bool
	// isRead is set once the world has been told of a read.
	isRead bool
	// file is nil unless the descriptor can write a private regular file.
	file  *file
	flags int
	// knownFailures is the value of failedSyncs when it was opened, or last synced. Linux reports a
	// failed sync once to each descriptor, so only later failures are news to this one.
	knownFailures int
	// nextErrors has the errors for the rest of a short write or read.
	nextErrors [classes]syscall.Errno
	// realEntries has the rest of a private directory's listing; see list.
	realEntries [][]byte
}

// descriptors has the server's open files by their numbers. Pipes and sockets are not among them.
var descriptors = map[int]*descriptor{}

const keepSize = 1 // FALLOC_FL_KEEP_SIZE

// These are positions among the arguments of a system call, from 0. The descriptor comes first.
const (
	bufferAt = 1 // read(fd, buffer, count); also the result of fstat, fstatfs and getdents64
	countAt  = 2
	offsetAt = 3 // pwrite(fd, buffer, count, offset)

	attributeNameAt  = 1 // fsetxattr(fd, name, value, size, flags)
	attributeValueAt = 2

	fcntlCommandAt  = 1 // fcntl(fd, command, argument)
	fcntlArgumentAt = 2
)

// interceptDescriptors registers the handlers of this file, when the server's process starts.
func interceptDescriptors() {
	// on handles the system call with the number trap, if it is made on one of the descriptors. The
	// pointers are the positions of its arguments that are addresses: the wall must know them, since
	// Go may move the stack while the handler runs.
	on := func(trap uintptr, handler func(wall.Call, *descriptor) (uintptr, syscall.Errno), pointers ...int) {
		intercept(trap, wall.OnDescriptor(func(c wall.Call) (uintptr, syscall.Errno) {
			if d := descriptors[c.Descriptor()]; d != nil {
				return handler(c, d)
			}
			return c.Kernel()
		}), pointers...)
	}
	for _, trap := range []uintptr{syscall.SYS_WRITE, syscall.SYS_WRITEV, syscall.SYS_PWRITE64, syscall.SYS_PWRITEV} {
		on(trap, write, bufferAt)
	}
	on(syscall.SYS_READ, read, bufferAt)
	on(syscall.SYS_PREAD64, read, bufferAt)
	on(syscall.SYS_FSYNC, fsync)
	on(syscall.SYS_FDATASYNC, fsync)
	on(syscall.SYS_FTRUNCATE, ftruncate)
	on(syscall.SYS_FALLOCATE, fallocate)
	on(syscall.SYS_CLOSE, closeDescriptor)
	on(syscall.SYS_DUP, duplicate)
	on(syscall.SYS_FCNTL, fcntl, fcntlArgumentAt)
	on(syscall.SYS_FCHDIR, func(_ wall.Call, d *descriptor) (uintptr, syscall.Errno) { return changeDir(d.path) })
	on(syscall.SYS_FSTAT, fstat, bufferAt)
	on(syscall.SYS_FSTATFS, func(c wall.Call, _ *descriptor) (uintptr, syscall.Errno) { return statfs(c) }, bufferAt)
	on(syscall.SYS_GETDENTS64, list, bufferAt)
	on(syscall.SYS_FCHMOD, changeAttribute)
	on(syscall.SYS_FCHOWN, changeAttribute)
	on(syscall.SYS_FSETXATTR, changeAttribute, attributeNameAt, attributeValueAt)
	on(syscall.SYS_FREMOVEXATTR, changeAttribute, attributeNameAt)
	for _, trap := range duplicatingTraps {
		intercept(trap, duplicateOnto)
	}
	intercept(syscall.SYS_SYNC, syncAll)
	intercept(sysSyncfs, syncAll)
	// sync_file_range makes nothing durable: it promises nothing about metadata or the disk's cache.
	intercept(syscall.SYS_SYNC_FILE_RANGE, func(wall.Call) (uintptr, syscall.Errno) { return 0, 0 })
	// These calls would write unnoticed. If they fail, package os, like other callers, falls back to
	// plain writes.
	for _, trap := range []uintptr{sysCopyFileRange, sysPwritev2, syscall.SYS_SENDFILE, syscall.SYS_SPLICE} {
		intercept(trap, func(wall.Call) (uintptr, syscall.Errno) { return 0, syscall.EINVAL })
	}
}

// pauseBeforeChange lets other goroutines overtake a change of a private file. It returns whether the
// change must be tracked: not for other files, nor if the descriptor has been closed meanwhile.
func (d *descriptor) pauseBeforeChange(c wall.Call) bool {
	if d.file == nil {
		return false
	}
	pause()
	return d.isStillOpen(c)
}

// isStillOpen returns whether the number in the call has neither been closed nor reused.
func (d *descriptor) isStillOpen(c wall.Call) bool { return descriptors[c.Descriptor()] == d }

// read makes the real call, unless an error is injected. But the random devices, which older programs
// open by themselves, give bytes from the run's seed, so that the run can be repeated.
func read(c wall.Call, d *descriptor) (uintptr, syscall.Errno) {
	if d.path != "/dev/urandom" && d.path != "/dev/random" {
		d.reportRead(c.Descriptor())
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

// write handles write, writev, pwrite and pwritev. It makes the real call, and notes the bytes as
// unsynced. If the file was opened with O_SYNC or O_DSYNC, it then syncs them.
func write(c wall.Call, d *descriptor) (uintptr, syscall.Errno) {
	isTracked := d.pauseBeforeChange(c)
	if !isTracked {
		return c.Kernel()
	}
	errno := d.failWrite(&c) // it may instead lower the count in c, for a short write
	if errno != 0 {
		return 0, errno
	}
	count, errno := c.Kernel()
	if errno != 0 || count == 0 {
		return count, errno
	}
	written := d.writtenSpan(c, int64(count))
	d.classifyWrite(written)
	d.file.wrote(written)
	d.reportValues(written)
	changed(Change{Kind: Write, File: d.path, IsTearable: written.from/sector != (written.to-1)/sector})
	if d.flags&syscall.O_DSYNC == 0 || !d.isStillOpen(c) { // O_SYNC includes this bit
		return count, 0
	}
	errno = d.file.sync(d, pagesOf(written))
	if errno == 0 {
		return count, 0
	}
	if d.isStillOpen(c) && movesPosition(c) { // a write that fails does not move the position
		must(syscall.Seek(c.Descriptor(), written.from, io.SeekStart))
	}
	return 0, errno
}

// movesPosition tells write and writev from pwrite and pwritev, which name an offset instead.
func movesPosition(c wall.Call) bool {
	return c.Trap == syscall.SYS_WRITE || c.Trap == syscall.SYS_WRITEV
}

// writtenSpan returns where in the file a call has just written count bytes.
func (d *descriptor) writtenSpan(c wall.Call, count int64) span {
	var end int64
	switch {
	case d.flags&syscall.O_APPEND != 0:
		end = d.file.live.size()
	case movesPosition(c):
		end = must(syscall.Seek(c.Descriptor(), 0, io.SeekCurrent))
	default:
		end = int64(c.Args[offsetAt]) + count
	}
	return span{end - count, end}
}

// classifyWrite finds out whether the server stores any state, and tells the world the first time.
// A logger's output and what is written during the start are no sign of that.
func (d *descriptor) classifyWrite(written span) {
	if stores || d.file.isLog {
		return
	}
	d.file.isLog = settings.IsThirdModel && d.looksLikeLog(written)
	if !d.file.isLog && !IsStarting {
		noteStore()
	}
}

// fsync makes a file durable, or the names in a directory. A file that is not in files has not been
// written since it was last durable.
func fsync(c wall.Call, d *descriptor) (uintptr, syscall.Errno) {
	// A sync holds for the file, even by a descriptor that cannot write.
	if own := status(c.Descriptor()); d.isPrivate && files[own.Ino] != nil && own.Mode&syscall.S_IFMT == syscall.S_IFREG {
		f := track(c.Descriptor(), false /* isCreated */)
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

// syncDir makes the creations, renames and removals in a directory durable, unless an error is injected.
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

// keepAll makes all changes durable. Throughout this package, to keep is to make durable.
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
	isTracked := d.pauseBeforeChange(c)
	if !isTracked {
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

// resize truncates or extends the real file, and notes that as an unsynced change.
func (d *descriptor) resize(number int, size int64) syscall.Errno {
	before := d.file.live.size()
	if err := syscall.Ftruncate(number, size); err != nil || size == before {
		return errnoOf(err)
	}
	d.file.resized(before, size)
	changed(Change{Kind: Truncate, File: d.path})
	return 0
}

// fallocate reserves no space, so a large preallocated log stays cheap. It only extends the file, or
// makes a range a hole, which counts as a write of zeros.
func fallocate(c wall.Call, d *descriptor) (uintptr, syscall.Errno) {
	const punchHole, zeroRange = 0x02, 0x10 // FALLOC_FL_PUNCH_HOLE, FALLOC_FL_ZERO_RANGE
	mode := c.Int(1)
	offset := int64(c.Args[2])
	length := int64(c.Args[3])
	s := span{offset, offset + length}
	isTracked := d.pauseBeforeChange(c)
	if !isTracked || s.from < 0 || s.to <= s.from {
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

// setDescriptor says what a number stands for from now on; nil closes it. After dup, several numbers
// share a descriptor, so each counts as a user of the file.
func setDescriptor(number int, d *descriptor) {
	if d != nil && d.file != nil {
		d.file.users++
	}
	if old := descriptors[number]; old != nil && old.file != nil {
		old.file.release()
	}
	if d == nil {
		delete(descriptors, number)
	} else {
		descriptors[number] = d
	}
}

func duplicate(c wall.Call, d *descriptor) (uintptr, syscall.Errno) {
	number, errno := c.Kernel()
	if errno == 0 {
		setDescriptor(int(number), d)
	}
	return number, errno
}

// duplicateOnto handles dup2 and dup3. It only pretends to replace the standard output and error, since
// these carry the text of a crash to the world.
func duplicateOnto(c wall.Call) (uintptr, syscall.Errno) {
	if target := c.Int(1); target == syscall.Stdout || target == syscall.Stderr {
		return uintptr(target), 0
	}
	return duplicate(c, descriptors[c.Descriptor()])
}

// fcntl follows the commands that duplicate a descriptor, or change where its writes go.
func fcntl(c wall.Call, d *descriptor) (uintptr, syscall.Errno) {
	switch c.Int(fcntlCommandAt) {
	case syscall.F_DUPFD, syscall.F_DUPFD_CLOEXEC:
		return duplicate(c, d)
	case syscall.F_SETFL:
		d.flags = d.flags&^syscall.O_APPEND | c.Int(fcntlArgumentAt)&syscall.O_APPEND
	}
	return c.Kernel()
}

// changeAttribute ends the run with an error if the server would change a real file's mode, owner or
// extended attributes.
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
