// This file simulates mmap, msync and the related system calls, for stores that write their files
// through shared memory maps. The maps are real. The handlers only note which files may have changed
// that way, so that a power loss can take those changes until they are synced (file.go).

package disk

import (
	"slices"
	"syscall"

	"raftref/goroutines/wall"
)

// A mapping is a shared memory map of a private file. The kit does not see the stores into it, so a
// sync copies all that it covers, except holes.
type mapping struct {
	address, length uintptr
	offset          int64
	*descriptor
}

var mappings []mapping

func interceptMappings() {
	intercept(syscall.SYS_MMAP, mmap)
	intercept(syscall.SYS_MREMAP, mremap)
	intercept(syscall.SYS_MPROTECT, mprotect)
	intercept(syscall.SYS_MUNMAP, munmap)
	intercept(syscall.SYS_MSYNC, msync)
}

func mmap(c wall.Call) (uintptr, syscall.Errno) {
	length, protection, flags, fd, offset := c.Args[1], c.Int(2), c.Int(3), c.Int(4), int64(c.Args[5])
	address, errno := c.Kernel()
	if d := descriptors[fd]; d != nil {
		d.reportRead(fd)
	}
	if d := descriptors[fd]; errno == 0 && d != nil && d.file != nil && flags&syscall.MAP_SHARED != 0 {
		noteStore()
		d.file.users++
		d.file.isMapped = d.file.isMapped || protection&syscall.PROT_WRITE != 0
		mappings = append(mappings, mapping{address, length, offset, d})
	}
	return address, errno
}

// overlapping returns the mappings that share memory with a range of addresses.
func overlapping(address, length uintptr) []mapping {
	return slices.DeleteFunc(slices.Clone(mappings), func(m mapping) bool {
		return m.address >= address+length || address >= m.address+m.length
	})
}

func mremap(c wall.Call) (uintptr, syscall.Errno) {
	oldAddress, newLength := c.Args[0], c.Args[2]
	address, errno := c.Kernel()
	for i := range mappings {
		if m := &mappings[i]; errno == 0 && m.address == oldAddress {
			m.address, m.length = address, newLength
		}
	}
	return address, errno
}

func mprotect(c wall.Call) (uintptr, syscall.Errno) {
	address, length, protection := c.Args[0], c.Args[1], c.Int(2)
	for _, m := range overlapping(address, length) {
		m.file.isMapped = m.file.isMapped || protection&syscall.PROT_WRITE != 0
	}
	return c.Kernel()
}

func munmap(c wall.Call) (uintptr, syscall.Errno) {
	address, length := c.Args[0], c.Args[1]
	mappings = slices.DeleteFunc(mappings, func(m mapping) bool {
		isCovered := address <= m.address && m.address+m.length <= address+length
		if isCovered {
			m.file.release()
		}
		return isCovered
	})
	return c.Kernel()
}

func msync(c wall.Call) (uintptr, syscall.Errno) {
	address, length, flags := c.Args[0], c.Args[1], c.Int(2)
	page := uintptr(syscall.Getpagesize())
	if address%page != 0 {
		return 0, syscall.EINVAL
	}
	if flags&syscall.MS_SYNC == 0 { // MS_ASYNC does nothing on Linux
		return 0, 0
	}
	pause()
	for _, m := range overlapping(address, length) {
		from := m.offset + int64(address) - int64(m.address)
		roundedLength := int64((length + page - 1) / page * page)
		if m.file.users > 0 {
			if errno := m.file.sync(m.descriptor, span{max(from, m.offset), from + roundedLength}); errno != 0 {
				return 0, errno
			}
		}
	}
	return 0, 0
}
