// This file stores the durable version of a server's file: a copy with its content at the last sync,
// to which a simulated power loss falls back. It also has the type content, by which this package
// reads and writes both the copy and the live file.

package disk

import (
	"strconv"
	"syscall"
	"unsafe"
)

// The copy of a file in synced/ is named after its inode, so it follows renames and links. It has a
// header, and the content from contentOffset on. Both files are sparse, and holes cost nothing.

const (
	sector        = 512
	contentOffset = 4096

	seekData, seekHole = 3, 4
)

// A header describes the changes of size since the last sync.
type header struct {
	IsResized bool
	// IsAtomic says that the file has replaced another, whose synced content the copy holds.
	IsAtomic bool
	// HasDropped says that a sync has failed, so that the file shows data which the copy will never get.
	HasDropped bool
	// Kept is the number of synced bytes that no truncation has removed.
	Kept int64
	// Allocated is the size without the appended bytes.
	Allocated int64
}

func (h *header) bytes() []byte { return unsafe.Slice((*byte)(unsafe.Pointer(h)), unsafe.Sizeof(*h)) }

func syncedPath(inode uint64) string { return syncedDir + "/" + strconv.FormatUint(inode, 10) }

// A span is the bytes from one offset up to another.
type span struct{ from, to int64 }

// A content is the bytes of an open file from an offset on. Its methods panic with an ioError.
type content struct {
	descriptor int
	offset     int64
}

// An ioError is a failure of the real file system.
type ioError struct{ error }

func check(err error) {
	if err != nil {
		panic(ioError{err})
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// onIOError, when deferred, ends a panic with an ioError.
func onIOError(handle func(error)) {
	switch problem := recover().(type) {
	case nil:
	case ioError:
		handle(problem.error)
	default:
		panic(problem)
	}
}

func openContent(path string, flags int, offset int64) content {
	return content{must(syscall.Open(path, flags|syscall.O_CLOEXEC, 0o600)), offset}
}

func (c content) close() { syscall.Close(c.descriptor) }

func (c content) size() int64 { return max(0, status(c.descriptor).Size-c.offset) }

func (c content) resize(size int64) { check(syscall.Ftruncate(c.descriptor, c.offset+size)) }

// read fills the buffer, with zeros beyond the end.
func (c content) read(buffer []byte, at int64) {
	clear(buffer[must(syscall.Pread(c.descriptor, buffer, c.offset+at)):])
}

func (c content) write(data []byte, at int64) {
	for len(data) > 0 {
		count := must(syscall.Pwrite(c.descriptor, data, c.offset+at))
		data, at = data[count:], at+int64(count)
	}
}

// extents returns the parts of a span that are no holes. It moves the descriptor's position.
func (c content) extents(within span) (extents []span) {
	for at := within.from; at < within.to; {
		from, err := syscall.Seek(c.descriptor, c.offset+at, seekData)
		if err == syscall.ENXIO || must(from, err)-c.offset >= within.to {
			break
		}
		at = must(syscall.Seek(c.descriptor, from, seekHole)) - c.offset
		extents = append(extents, span{from - c.offset, min(at, within.to)})
	}
	return extents
}

var buffer [64 << 10]byte

func (c content) copyFrom(source content, spans ...span) {
	for _, s := range spans {
		for at := s.from; at < s.to; at += int64(len(buffer)) {
			part := buffer[:min(int64(len(buffer)), s.to-at)]
			source.read(part, at)
			c.write(part, at)
		}
	}
}

// replaceBy makes this content equal to the source.
func (c content) replaceBy(source content) {
	size := source.size()
	c.resize(0)
	c.resize(size)
	c.copyFrom(source, source.extents(span{0, size})...)
}

func status(descriptor int) (status syscall.Stat_t) {
	check(syscall.Fstat(descriptor, &status))
	return status
}
