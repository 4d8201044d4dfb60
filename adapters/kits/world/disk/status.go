// This file simulates stat, statfs and the listing of directories. The real results have wall-clock
// times, free space and an order of entries that differ between runs, and a server might act on them.
// So they are replaced by values that depend only on the run's seed.

package disk

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"raftref/goroutines/wall"
)

// What the real file system reports about a private file must not differ between two runs.

// accessOffset is added to the virtual time of a modification, to give the time of access. The kernel leaves
// so late a time alone, and it cannot be taken for a real one.
const accessOffset = 100 * 365 * 24 * 60 * 60

// Times returns the argument of utimensat(2) that gives a private file a time of modification.
func Times(modified syscall.Timespec) [2]syscall.Timespec {
	return [2]syscall.Timespec{{Sec: modified.Sec + accessOffset, Nsec: modified.Nsec}, modified}
}

// touch sets a file's time of modification to the virtual time.
func touch(descriptor int) {
	times := Times(syscall.NsecToTimespec(time.Now().UnixNano()))
	syscall.Syscall6(syscall.SYS_UTIMENSAT, uintptr(descriptor), 0, uintptr(unsafe.Pointer(&times)), 0, 0, 0)
}

// hideRealTimes replaces the times that the kernel has set. The time of the last change of status is
// always one of these, and so reveals the others.
func hideRealTimes(status *syscall.Stat_t) {
	const day = 24 * 60 * 60
	// So late a time of access is one that Times has set, and holds the virtual time.
	if status.Atim.Sec > status.Ctim.Sec+accessOffset/2 && !settings.IsFirstModel {
		status.Mtim = syscall.Timespec{Sec: status.Atim.Sec - accessOffset, Nsec: status.Atim.Nsec}
	} else if age := status.Ctim.Sec - status.Mtim.Sec; -day < age && age < day {
		status.Mtim = syscall.Timespec{} // of a directory, or after a store into a mapping
	}
	status.Atim, status.Ctim = status.Mtim, status.Mtim
}

// asSeenByServer removes from a private file's status what the real file system and the model add.
func asSeenByServer(status *syscall.Stat_t) {
	hideRealTimes(status)
	for range savedLinks(status.Ino) { // the type of Nlink depends on the processor
		status.Nlink--
	}
}

func fstat(c wall.Call, d *descriptor) (uintptr, syscall.Errno) {
	_, errno := c.Kernel()
	if errno == 0 && d.isPrivate {
		asSeenByServer((*syscall.Stat_t)(c.Pointers[1]))
	}
	return 0, errno
}

func fstatat(c wall.Call, name string) (uintptr, syscall.Errno) {
	if errno := failureToRead("a stat of", name); errno != 0 {
		return 0, errno
	}
	firstAt.set(&c, toRead(name))
	_, errno := c.Kernel()
	if errno == 0 && strings.HasPrefix(c.Text(firstAt.name), filesDir) {
		asSeenByServer((*syscall.Stat_t)(c.Pointers[2]))
	}
	return 0, errno
}

// statfs reports a disk of a terabyte, of which half is free.
func statfs(c wall.Call) (uintptr, syscall.Errno) {
	const blocks = 1 << 28
	_, errno := c.Kernel()
	if status := (*syscall.Statfs_t)(c.Pointers[1]); errno == 0 {
		status.Bsize, status.Frsize = 4096, 4096
		status.Blocks, status.Bfree, status.Bavail = blocks, blocks/2, blocks/2
		status.Files, status.Ffree = blocks, blocks/2
	}
	return 0, errno
}

const lengthAt, nameAt = unsafe.Offsetof(syscall.Dirent{}.Reclen), unsafe.Offsetof(syscall.Dirent{}.Name)

// list sorts each batch of a directory's entries by name, unless another Order is chosen. The private ones come before the real ones.
func list(c wall.Call, d *descriptor) (uintptr, syscall.Errno) {
	if d.isPrivate {
		if errno := failure(Reads, "a listing of", d.path); errno != 0 {
			return 0, errno
		}
	}
	count, errno := c.Kernel()
	if errno != 0 {
		return 0, errno
	}
	batch := c.Buffer()
	// Another order needs the whole directory at once. The loop at the end then hands it out in
	// batches.
	if count > 0 && d.isPrivate && settings.Order != ByName {
		d.realEntries, count = inChosenOrder(c.Descriptor(), batch[:count]), 0
		d.realEntries = append(d.realEntries, realEntries(d.path)...)
	}
	if count > 0 {
		// A signal ends the kernel's batch early, and real time must not decide where.
		for more := 1; more > 0; count += uintptr(max(more, 0)) {
			more, _ = syscall.ReadDirent(c.Descriptor(), batch[count:])
		}
		copy(batch, bytes.Join(sortedEntries(batch[:count]), nil))
		if d.isPrivate && !settings.IsFirstModel {
			d.realEntries = realEntries(d.path)
		}
		return count, 0
	}
	for ; len(d.realEntries) > 0 && len(d.realEntries[0]) <= len(batch[count:]); d.realEntries = d.realEntries[1:] {
		count += uintptr(copy(batch[count:], d.realEntries[0]))
	}
	return count, 0
}

// realEntries returns the entries of a real directory that the server has neither replaced nor removed,
// except for the state of a real server.
func realEntries(dir string) [][]byte {
	if realType(dir) != syscall.S_IFDIR {
		return nil
	}
	number, err := syscall.Open(dir, syscall.O_RDONLY, 0)
	if err != nil {
		return nil
	}
	defer syscall.Close(number)
	var all []byte
	for count := 1; count > 0; all = append(all, buffer[:max(count, 0)]...) {
		count, _ = syscall.ReadDirent(number, buffer[:])
	}
	return slices.DeleteFunc(sortedEntries(all), func(entry []byte) bool {
		base, _, _ := bytes.Cut(entry[nameAt:], []byte{0})
		name := dir + "/" + string(base)
		return !isReal(name) || mayBeState(name)
	})
}

func sortedEntries(batch []byte) (entries [][]byte) {
	for rest := bytes.Clone(batch); len(rest) > 0; {
		length := binary.NativeEndian.Uint16(rest[lengthAt:])
		entries, rest = append(entries, rest[:length]), rest[length:]
	}
	slices.SortFunc(entries, func(a, b []byte) int { return bytes.Compare(a[nameAt:], b[nameAt:]) })
	return entries
}
