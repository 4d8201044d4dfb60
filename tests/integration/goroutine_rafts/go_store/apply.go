package main

import (
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"os"
	"path/filepath"
)

// Committed entries are applied in pages. The limit is scaled down to eight of raft-ref's small commands.
var pageBytes = 256

const (
	entryOverhead = 24
	frameOverhead = 4 // counted only for an entry that is read from the disk
)

// A cursor is an unsynced note of how far the state machine has got, and where its current page ends.
// The fields are those that the last life has left.
type cursor struct {
	file             *os.File
	applied, pageEnd int
}

func openCursor(dir string) (*cursor, error) {
	file, err := os.OpenFile(filepath.Join(dir, "cursor"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(file)
	c := &cursor{file: file}
	fmt.Sscanf(string(data), "%d %d", &c.applied, &c.pageEnd)
	if string(data) != cursorText(c.applied, c.pageEnd) {
		c.applied, c.pageEnd = 0, 0
	}
	return c, err
}

func cursorText(applied, pageEnd int) string {
	text := fmt.Sprintf("%9d %9d", applied, pageEnd)
	return fmt.Sprintf("%s %08x", text, crc32.ChecksumIEEE([]byte(text)))
}

func (c *cursor) note(applied, pageEnd int) {
	_, err := c.file.WriteAt([]byte(cursorText(applied, pageEnd)), 0)
	must(err)
}

// nextPage returns the next entries to apply, the index before them, and the applied index after them.
func (n *Node) nextPage(c *cursor) (page []Entry, prev, end int) {
	prev, end = max(n.applied, n.log.base), n.commitIndex
	isInterrupted := prev == c.applied && c.pageEnd > prev // the last life stopped within this page
	overhead := entryOverhead
	if prev < c.applied {
		end = min(end, c.applied)
	} else if isInterrupted {
		end, overhead = min(end, c.pageEnd), entryOverhead+frameOverhead
	}
	size := 0
	for index := prev + 1; index <= end; index++ {
		entry := n.log.at(index)
		if size += overhead + len(entry.Command.Key) + len(entry.Command.Value); size > pageBytes && len(page) > 0 {
			break
		}
		page = append(page, entry)
	}
	if bug == "page-skips-entry" && isInterrupted {
		return page, prev, end // trusts that the page is as long as it was before the restart
	}
	return page, prev, prev + len(page)
}

func (n *Node) applyCommitted(c *cursor) {
	n.mu.Lock()
	for {
		for n.applied >= n.commitIndex {
			n.changed.Wait()
		}
		if snapshot := n.snapshot; snapshot.Index > n.applied {
			n.mu.Unlock()
			n.OnRestore(snapshot.Index)
			n.mu.Lock()
			n.values, n.applied = maps.Clone(snapshot.Values), snapshot.Index
			n.changed.Broadcast()
			continue
		}
		page, prev, end := n.nextPage(c)
		n.mu.Unlock()
		if isNew := prev >= c.applied; isNew {
			c.note(prev, end)
		}
		for i, entry := range page {
			n.apply(prev+1+i, entry)
		}
		if end > c.applied {
			c.note(end, end)
		}
		n.mu.Lock()
		if n.applied = end; n.applied-n.snapshot.Index >= n.SnapshotEvery {
			n.takeSnapshot()
		}
	}
}

func (n *Node) apply(index int, entry Entry) {
	n.OnApply(index, entry.Command)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.applied = index; entry.Command.Key != "" {
		n.values[entry.Command.Key] = entry.Command.Value
	}
	if done := n.waiting[index]; done != nil {
		done <- nil
		delete(n.waiting, index)
	}
	n.changed.Broadcast()
}
