// This file has the calls of the supervisor, which holds the descriptors and knows the memory maps of another program.

package disk

import (
	"syscall"

	"raftref/goroutines/wall"
)

// NoteRead records that a server may read the file of a descriptor by a memory map.
func NoteRead(number int) {
	if d := descriptors[number]; d != nil && settings.ReportsUses {
		wall.Directly(func() { d.reportRead(number) })
	}
}

// NoteMapping records that a program may change the file of a descriptor by a memory map.
func NoteMapping(number int) {
	if d := descriptors[number]; d != nil && d.file != nil {
		noteStore()
		d.file.isMapped = true
	}
}

// SyncRange makes the pages durable in which some bytes of a descriptor's file lie.
func SyncRange(number int, from, to int64) (errno syscall.Errno) {
	defer onIOError(cannotKeepFiles)
	wall.Directly(func() {
		if d := descriptors[number]; d != nil && d.pauseBeforeChange(wall.Call{Args: [6]uintptr{uintptr(number)}}) {
			errno = d.file.sync(d, pagesOf(span{from, to}))
		}
	})
	return errno
}
