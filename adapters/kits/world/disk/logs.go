// This file tells a logger's files from those with a server's state. The evidence is what servers do with
// a file, and never its name or its text: a logger's file is written, but no server syncs it, renames it
// or reads it, not even after a restart.
//
// One run before a check collects that evidence (Disk.Uses), and all others get the result as
// Settings.LogFiles. Faults mostly pass over those files, which would use them up. But a rare path of a
// recovery may read one after all, so some faults treat all files alike.

package disk

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"sync"

	"raftref/goroutines/link"
)

// variablePart matches a number, and a directory that may be named by one or at random.
var variablePart = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^.*[0-9A-Z].*/|[0-9][0-9a-f]*`) })

// FormOf returns what a file's name shares with those of its kind, such as "snapshots/snap.#.tmp".
func FormOf(name string) string {
	return variablePart().ReplaceAllString(path.Join(path.Base(path.Dir(name)), path.Base(name)), "#")
}

// isLogFile returns whether the file with this path or name is known to be a logger's.
func (c *control) isLogFile(name string) bool {
	return len(c.LogFiles) > 0 && slices.Contains(c.LogFiles, FormOf(c.shortened(name)))
}

// hitsLogFiles returns whether the faults with this seed treat all files alike. One seed in eight does.
func hitsLogFiles(seed uint64) bool { return seed%8 == 0 }

// holdsState returns whether a file may hold a server's state. Only earlier models look at its beginning.
func (d *Disk) holdsState(name string, head func() []byte) bool {
	if d.control.IsThirdModel {
		return looksLikeState(name, head())
	}
	return !d.control.isLogFile(name)
}

// mayDamage returns whether the damage with this seed may hit a file.
func (d *Disk) mayDamage(seed uint64, name string, head func() []byte) bool {
	return d.holdsState(name, head) || !d.control.IsThirdModel && hitsLogFiles(seed)
}

// sparesWrite returns whether an armed fault passes over a write of this data.
func (f *file) sparesWrite(data []byte) bool {
	if settings.IsThirdModel {
		return f.isLog || !f.isSynced && isLogLine(data)
	}
	return f.isLog && !hitsLogFiles(settings.Seed)
}

// reportUse tells the world, if it asks, that the server reads or moves the file or directory of this path.
func reportUse(name string) {
	if settings.ReportsUses {
		link.Send(link.Disk, append([]byte{useMark}, name...))
	}
}

// reportRead is reportUse for a descriptor. Reading a directory says nothing about the files in it.
func (d *descriptor) reportRead(number int) {
	if settings.ReportsUses && d.isPrivate && !d.isRead && isRegular(number) {
		d.isRead = true
		reportUse(d.path)
	}
}

// Uses returns the forms of the files that the server has written, and of those that it has synced. With
// Settings.ReportsUses, the second also has those that it has read or moved, alone or with their directory.
func (d *Disk) Uses() (written, used []string) {
	for name := range d.written {
		written = append(written, FormOf(d.shortened(name)))
		if slices.ContainsFunc(d.used, func(above string) bool { return isWithin(name, above) }) {
			used = append(used, FormOf(d.shortened(name)))
		}
	}
	for _, name := range slices.Concat(d.used, slices.Collect(maps.Keys(d.synced))) {
		used = append(used, FormOf(d.shortened(name)))
	}
	return written, used
}
