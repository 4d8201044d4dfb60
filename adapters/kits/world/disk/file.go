// This file tracks which bytes of a server's file are written but not yet synced, so that a simulated
// power loss can take them (power.go). The handlers in descriptors.go call it, in the server's
// process.
//
// Each such file exists twice. The live file is the one that the server reads and writes. Its synced
// copy (synced.go) has what would survive a power loss. A write only notes its span as unsynced; a
// sync copies those spans from the live file to the copy. To keep something means to make it durable.

package disk

import (
	"math"
	"slices"
	"strconv"
	"syscall"
)

// A file is a private regular file that this life has opened for writing, or has inherited.
type file struct {
	inode uint64
	// live is the kit's own descriptor. It is open while the file has users.
	live content
	// copy is the synced copy, if a sync has opened it. It is closed with live.
	copy *content
	// users counts the server's descriptors and mappings.
	users    int
	header   header
	unsynced []span
	// isMapped says that it may have changed anywhere, by a mapping.
	isMapped bool
	// isNew says that it has never been synced.
	isNew bool
	// isLog says that it is a logger's, and so no stored state; see logs.go. A sync ends that.
	isLog, isSynced bool
	// failedAt is the value of failedSyncs after its last sync that has dropped data.
	failedAt int
	// namesBefore is the value of lastNameChange at its last change.
	namesBefore int
}

var failedSyncs int

// files has the files by their inodes.
var files = map[uint64]*file{}

var everything = span{0, math.MaxInt64}

// track returns the file that a descriptor has opened, which has not changed yet. Call release.
func track(descriptor int, isCreated bool) *file {
	inode := status(descriptor).Ino
	f, isKnown := files[inode]
	if !isKnown || isCreated { // a removed file may have had this inode
		f, isKnown = &file{inode: inode, isNew: isCreated}, false
		files[inode] = f
	}
	if f.users++; f.users == 1 {
		f.live = reopen(descriptor)
	}
	if !isKnown {
		synced := openContent(syncedPath(inode), syscall.O_RDWR|syscall.O_CREAT|syscall.O_TRUNC, contentOffset)
		defer synced.close()
		synced.replaceBy(f.live)
	}
	return f
}

// reopen returns a descriptor that can read, and has a position and locks of its own.
func reopen(descriptor int) content {
	path := "/proc/self/fd/" + strconv.Itoa(descriptor)
	if mode := status(descriptor).Mode; mode&syscall.S_IRUSR == 0 {
		check(syscall.Fchmod(descriptor, mode|syscall.S_IRUSR))
		defer syscall.Fchmod(descriptor, mode)
	}
	return openContent(path, syscall.O_RDONLY, 0)
}

func (f *file) release() {
	if f.users--; f.users == 0 {
		f.live.close()
		if f.copy != nil {
			f.copy.close()
			f.copy = nil
		}
	}
}

func (f *file) openSynced() content {
	return openContent(syncedPath(f.inode), syscall.O_RDWR|syscall.O_CREAT, contentOffset)
}

func (f *file) wrote(s span) {
	f.namesBefore = lastNameChange
	if last := len(f.unsynced) - 1; last >= 0 && f.unsynced[last].from <= s.from && s.from <= f.unsynced[last].to {
		f.unsynced[last].to = max(f.unsynced[last].to, s.to)
	} else {
		f.unsynced = append(f.unsynced, s)
	}
	touch(f.live.descriptor)
}

// resized records a change of size other than by a write.
func (f *file) resized(from, to int64) {
	synced := f.openSynced()
	defer synced.close()
	h := &f.header
	f.namesBefore = lastNameChange
	if !h.IsResized {
		h.IsResized, h.Kept, h.Allocated = true, synced.size(), synced.size()
	}
	// Kept is the synced bytes that no truncation has removed, and Allocated the size without
	// appends.
	h.Kept, h.Allocated = min(h.Kept, to), min(h.Allocated, to)
	if to > from {
		h.Allocated = to
	}
	// The header lies at the start of the copy, where a power loss finds it after this process is
	// gone.
	content{synced.descriptor, 0}.write(h.bytes(), 0)
	touch(f.live.descriptor)
}

// replaces records that this new file was renamed over the one of a descriptor. In the lenient
// model, a power loss then leaves the old content or the new.
// That model is the one of older releases; see Settings.IsLenient.
func (f *file) replaces(descriptor int) {
	old := content{descriptor, 0}
	if replaced := files[status(descriptor).Ino]; replaced != nil {
		old = replaced.openSynced()
		defer old.close()
	}
	synced := f.openSynced()
	defer synced.close()
	synced.replaceBy(old)
	f.header = header{IsResized: true, IsAtomic: true, HasDropped: f.header.HasDropped}
	content{synced.descriptor, 0}.write(f.header.bytes(), 0)
}

// keep makes the file's names durable, its changes of size, and its pages within a span. Appended
// bytes before the span are kept too, since an append leaves no holes.
func (f *file) keep(pages span) {
	keepNamesOf(f.inode)
	if f.isNew = false; len(f.unsynced) == 0 && !f.isMapped && !f.header.IsResized {
		return // some Rafts sync in a loop
	}
	if f.copy == nil {
		f.copy = new(f.openSynced())
	}
	synced, size := *f.copy, f.live.size()
	allocated := synced.size()
	// A new size goes through the journal, and so makes the earlier changes of names durable too.
	if size != allocated || f.header.IsResized {
		keepNamesUpTo(f.namesBefore)
	}
	if f.header.IsResized {
		allocated = f.header.Allocated
		synced.resize(f.header.Kept)
		f.header = header{HasDropped: f.header.HasDropped}
		content{synced.descriptor, 0}.write(f.header.bytes(), 0)
	}
	kept := span{min(pages.from, allocated), pages.to}
	// Runs that an older release has saved rely on that.
	if settings.IsFirstModel {
		kept = everything
	}
	size = min(size, max(allocated, kept.to))
	synced.resize(size)
	var rest []span
	for _, s := range f.unsynced {
		synced.copyFrom(f.live, span{max(s.from, kept.from), min(s.to, kept.to, size)})
		rest = append(rest, span{s.from, min(s.to, kept.from)}, span{max(s.from, kept.to), s.to})
	}
	f.unsynced = slices.DeleteFunc(rest, func(s span) bool { return s.from >= s.to })
	if f.isMapped {
		synced.copyFrom(f.live, f.live.extents(span{pages.from, min(pages.to, size)})...)
	}
}

// pagesOf returns the whole pages in which a span lies.
func pagesOf(s span) span {
	const page = 4096
	return span{s.from / page * page, (s.to + page - 1) / page * page}
}

// drop forgets the unsynced writes, as Linux marks their pages clean after an error.
func (f *file) drop() {
	synced := f.openSynced()
	defer synced.close()
	failedSyncs++
	f.unsynced, f.header.HasDropped, f.failedAt = nil, true, failedSyncs
	content{synced.descriptor, 0}.write(f.header.bytes(), 0)
}

// sync makes some pages durable, and takes the time for that. As on Linux, each descriptor learns once
// of dropped data.
func (f *file) sync(d *descriptor, pages span) syscall.Errno {
	if !f.isSynced && f.live.size() > 0 { // a file that is synced holds state
		f.isLog, f.isSynced = false, true
		noteStore()
	}
	f.users++ // another goroutine may close it meanwhile
	defer f.release()
	// s is the injected fault that fails this sync, or nil.
	s := strikes(Syncs)
	known := d.knownFailures
	syncing(d.path, func() {
		if s == nil || s.Effect == AllEffect {
			f.keep(pages)
		}
	})
	var errno syscall.Errno
	switch {
	case s != nil && (s.Effect == AllEffect || len(f.unsynced) == 0):
		errno = s.report("a sync of "+d.path, "which drops nothing")
	case s != nil:
		f.drop()
		errno = s.report("a sync of "+d.path, "which drops the unsynced data")
	case f.failedAt > known:
		errno = syscall.EIO
	}
	d.knownFailures = failedSyncs
	return errno
}

// forget frees the copy of a file whose last name is gone.
func forget(status *syscall.Stat_t) {
	if f := files[status.Ino]; f != nil && status.Nlink == 1 {
		syscall.Unlink(syncedPath(status.Ino))
		delete(files, status.Ino)
	}
}
