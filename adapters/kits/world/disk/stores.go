// This file tells the world when a server stores some of its state. That is all which shows of a vote or
// an append if the Raft's messages cannot be read.

package disk

import (
	"io"
	"os"
	"path/filepath"
)

// changesState reports whether a step on the file with this path stores something. A logger's line does
// not, nor does a sync, unless the file is only ever written through a memory map.
func (d *Disk) changesState(kind Kind, path string) bool {
	isStored, wasWritten := d.written[path]
	if kind == Write && !wasWritten {
		isStored = d.holdsState(path, func() []byte { return d.headOf(path) })
		d.written[path] = isStored
	}
	return kind == Write && isStored || kind == Rename || kind == Sync && !wasWritten
}

// headOf returns the first bytes of a server's file, or none if it has been removed.
func (d *Disk) headOf(path string) []byte {
	file, err := os.Open(filepath.Join(d.root, filesDir, path))
	if err != nil {
		return nil
	}
	defer file.Close()
	head, _ := io.ReadAll(io.LimitReader(file, sector*8))
	return head
}
