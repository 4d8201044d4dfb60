// This file serves a traced program's mmap, mremap and msync on files. The kernel maps the real file,
// and so keeps all views of it coherent. Package disk is told of each shared map, so that a simulated
// power loss can take the changes that were not synced.

package supervisor

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"syscall"

	"raftref/goroutines/disk"
)

// A mapping is a shared memory map, which keeps its file open. An munmap does not stop a thread, so it may be gone.
type mapping struct {
	from, to uint64
	file     *file
}

// A region is a part of a process's memory that it may share with others; see proc_pid_maps(5).
type region struct{ from, to, offset, inode uint64 }

func (p *process) sharedRegions() (regions []region) {
	// Any one thread shows the maps of the process, and an ended process has none.
	for _, t := range p.members[:min(len(p.members), 1)] {
		for line := range strings.Lines(t.proc("maps")) {
			// The permissions follow the addresses, as in "rw-s" for a shared map.
			if _, rest, _ := strings.Cut(line, " "); rest[3] == 's' {
				var r region
				var permissions, device string
				fmt.Sscanf(line, "%x-%x %s %x %s %d", &r.from, &r.to, &permissions, &r.offset, &device, &r.inode)
				regions = append(regions, r)
			}
		}
	}
	return regions
}

func (m mapping) covers(r region) bool {
	return m.from < r.to && r.from < m.to && m.file.kernel().inode == r.inode
}

func (p *process) dropMappings(isGone func(mapping) bool) {
	var gone []*file
	p.mappings = slices.DeleteFunc(p.mappings, func(m mapping) bool {
		if !isGone(m) {
			return false
		}
		gone = append(gone, m.file)
		return true
	})
	releaseAll(gone)
}

// dropUnmapped releases the files of all mappings that are gone.
func dropUnmapped() {
	for _, p := range slices.Clone(processes) {
		if len(p.mappings) > 0 {
			regions := p.sharedRegions()
			p.dropMappings(func(m mapping) bool { return !slices.ContainsFunc(regions, m.covers) })
		}
	}
}

// mappingsMade counts the shared memory maps.
var mappingsMade int

// mmap serves mmap(address, length, protection, flags, fd, offset) for a file. The process opens
// the supervisor's descriptor through /proc, maps that, and closes it.
func mmap(t *thread, a args) int64 {
	f := t.usableFile(a.int(4))
	require(a[1] > 0, syscall.EINVAL)
	real := streamOf[*kernelFile](t.process, a.int(4), syscall.ENODEV)
	t.poke(scratch, fmt.Appendf(nil, "/proc/%d/fd/%d\x00", raw(syscall.SYS_GETPID), real.number))
	number := uint64(succeeded(t.inject("open", scratch, uint64(f.flags&syscall.O_ACCMODE)))) // the process has no real descriptor
	address := t.inject("mmap", a[0], a[1], a[2], a[3], number, a[5])
	t.inject("close", number)
	if address == failure(syscall.EPERM) && a[2]&syscall.PROT_EXEC != 0 {
		unsupported(t.name()+" loads the library "+real.path+" from a file system with the option noexec", "mount /dev/shm with exec")
	}
	// The C++ library is being loaded. Its random numbers must come from the seed too.
	if address >= 0 && a[2]&syscall.PROT_EXEC != 0 && strings.HasPrefix(path.Base(real.path), "libstdc++.so") {
		t.patchRandomDevice(real.path, uint64(address)-a[5])
	}
	disk.NoteRead(int(real.number))
	if address < 0 || a[3]&syscall.MAP_SHARED == 0 {
		return address
	}
	if f.allows(true) { // the process may allow itself to write later, without a stop
		disk.NoteMapping(int(real.number))
	}
	added := mapping{uint64(address), uint64(address) + a[1], f}
	f.users++
	// The new map replaces those that lie within it.
	t.dropMappings(func(m mapping) bool { return added.from <= m.from && m.to <= added.to })
	t.mappings = slices.Insert(t.mappings, 0, added)
	// Look for unmapped files now and then, or they would stay open for ever.
	if mappingsMade++; mappingsMade%64 == 0 {
		dropUnmapped()
	}
	return address
}

// mappingAt returns the newest mapping that has had an address, or nil.
func (p *process) mappingAt(address uint64) *mapping {
	if index := slices.IndexFunc(p.mappings, func(m mapping) bool { return m.from <= address && address < m.to }); index >= 0 {
		return &p.mappings[index]
	}
	return nil
}

// mremap serves mremap(oldAddress, oldLength, newLength, flags, newAddress).
func mremap(t *thread, a args) int64 {
	address := t.inject("mremap", a[:]...)
	if m := t.mappingAt(a[0]); m != nil && address >= 0 {
		m.file.users++
		t.mappings = slices.Insert(t.mappings, 0, mapping{uint64(address), uint64(address) + a[2], m.file})
	}
	return address
}

// msync serves msync(address, length, flags). It syncs the bytes of each file that are mapped
// there.
func msync(t *thread, a args) int64 {
	result := t.inject("msync", a[:]...) // which checks the arguments
	if a[2]&syscall.MS_SYNC == 0 || len(t.mappings) == 0 || result == failure(syscall.EINVAL) {
		return result // MS_ASYNC does nothing on Linux
	}
	for _, r := range t.sharedRegions() {
		r.offset += max(a[0], r.from) - r.from
		r.from, r.to = max(a[0], r.from), min(a[0]+a[1], r.to)
		if index := slices.IndexFunc(t.mappings, func(m mapping) bool { return m.covers(r) }); index >= 0 && r.from < r.to {
			number := int(t.mappings[index].file.kernel().number)
			succeeded(t.onDisk(func() int64 { return failure(disk.SyncRange(number, int64(r.offset), int64(r.offset+r.to-r.from))) }))
		}
	}
	return result
}

func init() {
	on("mmap", mmap)
	on("mremap", mremap)
	on("msync", msync)
	// madvise(address, length, advice). A hole in a mapped file would bypass package disk.
	on("madvise", func(t *thread, a args) int64 { // only MADV_REMOVE stops a thread
		dropUnmapped()
		if slices.ContainsFunc(t.mappings, func(m mapping) bool { return m.from < a[0]+a[1] && a[0] < m.to }) {
			decline("MADV_REMOVE", syscall.EOPNOTSUPP)
		}
		return byKernel
	})
}
