// This file has what the disk of 0.9.0 and earlier did otherwise, so that the runs which those releases have
// saved repeat exactly; see Settings.IsThirdModel. It knew a logger's file by its text, and took SQLite's
// default commit for durable.

package disk

import (
	"bytes"
	"strings"
)

// isLogLine returns whether the first write of a file is a logger's: a line of text with a time of
// day, or JSON with a level.
func isLogLine(data []byte) bool {
	isBinary := bytes.ContainsFunc(data, func(r rune) bool { return r < '\t' })
	if isBinary || !bytes.HasSuffix(data, []byte("\n")) || data[0] == '{' && !bytes.Contains(data, []byte(`"level"`)) {
		return false
	}
	shape := bytes.Map(func(r rune) rune {
		if '0' <= r && r <= '9' {
			return '0'
		}
		return r
	}, data)
	return data[0] == '{' || bytes.Contains(shape, []byte("00:00:00"))
}

// looksLikeState returns whether a file with this beginning counts as a server's state.
func looksLikeState(name string, head []byte) bool {
	return !strings.HasSuffix(name, ".pid") && !isLogLine(head[:bytes.IndexByte(head, '\n')+1])
}

// looksLikeLog returns whether a file counts as a logger's by the bytes that have just been written.
func (d *descriptor) looksLikeLog(written span) bool {
	first := buffer[:min(int(written.to-written.from), len(buffer))]
	d.file.live.read(first, written.from)
	return isLogLine(first) || strings.HasSuffix(d.path, ".pid")
}

// commitsDatabase returns whether the change is the removal by which SQLite commits with its default settings.
func (c *nameChange) commitsDatabase() bool {
	database, isJournal := strings.CutSuffix(c.Names[0], "-journal")
	return isJournal && c.Kind == Remove && !settings.ReordersNames && inodeOf(private(database)) != 0
}
