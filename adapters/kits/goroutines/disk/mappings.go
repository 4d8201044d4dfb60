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
	address, errno := c.Kernel()
	if d := descriptors[c.Int(4)]; errno == 0 && d != nil && d.file != nil && c.Int(3)&syscall.MAP_SHARED != 0 {
		noteStore()
		d.file.users++
		d.file.isMapped = d.file.isMapped || c.Int(2)&syscall.PROT_WRITE != 0
		mappings = append(mappings, mapping{address, c.Args[1], int64(c.Args[5]), d})
	}
	return address, errno
}

// overlapping returns the mappings within the first two arguments, an address and a length.
func overlapping(c wall.Call) []mapping {
	return slices.DeleteFunc(slices.Clone(mappings), func(m mapping) bool {
		return m.address >= c.Args[0]+c.Args[1] || c.Args[0] >= m.address+m.length
	})
}

func mremap(c wall.Call) (uintptr, syscall.Errno) {
	address, errno := c.Kernel()
	for i := range mappings {
		if m := &mappings[i]; errno == 0 && m.address == c.Args[0] {
			m.address, m.length = address, c.Args[2]
		}
	}
	return address, errno
}

func mprotect(c wall.Call) (uintptr, syscall.Errno) {
	for _, m := range overlapping(c) {
		m.file.isMapped = m.file.isMapped || c.Int(2)&syscall.PROT_WRITE != 0
	}
	return c.Kernel()
}

func munmap(c wall.Call) (uintptr, syscall.Errno) {
	mappings = slices.DeleteFunc(mappings, func(m mapping) bool {
		isCovered := c.Args[0] <= m.address && m.address+m.length <= c.Args[0]+c.Args[1]
		if isCovered {
			m.file.release()
		}
		return isCovered
	})
	return c.Kernel()
}

func msync(c wall.Call) (uintptr, syscall.Errno) {
	page := uintptr(syscall.Getpagesize())
	if c.Args[0]%page != 0 {
		return 0, syscall.EINVAL
	}
	if c.Int(2)&syscall.MS_SYNC == 0 { // MS_ASYNC does nothing on Linux
		return 0, 0
	}
	pause()
	for _, m := range overlapping(c) {
		from := m.offset + int64(c.Args[0]) - int64(m.address)
		length := int64((c.Args[1] + page - 1) / page * page)
		if m.file.users > 0 {
			if errno := m.file.sync(m.descriptor, span{max(from, m.offset), from + length}); errno != 0 {
				return 0, errno
			}
		}
	}
	return 0, 0
}
