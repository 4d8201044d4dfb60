// This file keeps the changes of names that no sync has made durable, if Settings.ReordersNames is
// set. A power loss may undo any of them, but keeps the order of those that concern one name.

package disk

import (
	"encoding/json"
	"errors"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
)

const (
	namesFile = syncedDir + "/names"
	// mostUnsyncedNames limits the replaced files that must be kept. Older changes become durable.
	mostUnsyncedNames = 32
)

// A nameChange is a Create, a Remove or a Rename.
type nameChange struct {
	Kind Kind
	// Names has the path, and for a Rename then the old one.
	Names []string
	// Saved is a link to the file that had the path before, if any.
	Saved string
	// IsFileSynced says that only bare POSIX can undo the change.
	IsFileSynced bool
	// dirs has the inodes of the directories of the Names.
	dirs []uint64
	// isDurable is set for a change that cannot be undone.
	isDurable bool
}

// The state of a server's process.
var (
	unsyncedNames []*nameChange
	savedLinks    int
)

// beginNameChange returns a change that is about to be made, or nil if names are durable at once.
func beginNameChange(kind Kind, names ...string) *nameChange {
	if !settings.ReordersNames {
		return nil
	}
	change := &nameChange{Kind: kind, Names: names}
	if kind != Create {
		savedLinks++
		saved := syncedDir + "/unlinked-" + strconv.Itoa(savedLinks)
		if err := syscall.Link(private(names[0]), saved); err == nil {
			change.Saved = saved
		} else if err != syscall.ENOENT { // a directory
			change.isDurable = true
		}
	}
	for _, name := range names {
		dir := path.Clean(private(path.Dir(name)))
		// The world cannot follow a server's symbolic links.
		if resolved, _ := filepath.EvalSymlinks(dir); resolved != dir {
			change.isDurable = true
		}
		change.dirs = append(change.dirs, inodeOf(dir))
	}
	return change
}

func inodeOf(path string) uint64 {
	var status syscall.Stat_t
	syscall.Stat(path, &status)
	return status.Ino
}

// end records the change if it is made, and else drops it.
func (c *nameChange) end(isMade bool) {
	switch {
	case c == nil:
	case !isMade:
		c.release()
	default:
		if unsyncedNames = append(unsyncedNames, c); len(unsyncedNames) > mostUnsyncedNames {
			unsyncedNames[0].isDurable = true
		}
		keepNames(func(other *nameChange) bool { return other.isDurable })
	}
}

// durable makes the change one that cannot be undone, and returns it.
func (c *nameChange) durable() *nameChange {
	if c != nil {
		c.isDurable = true
	}
	return c
}

func (c *nameChange) release() {
	var status syscall.Stat_t
	if c.Saved != "" && syscall.Lstat(c.Saved, &status) == nil {
		forget(&status)
		check(syscall.Unlink(c.Saved))
	}
}

// keepDir makes the names in a directory durable.
func keepDir(inode uint64) {
	keepNames(func(c *nameChange) bool { return slices.Contains(c.dirs, inode) })
}

// keepNamesOf makes the names of a synced file durable, as ext4 and XFS do.
func keepNamesOf(inode uint64) {
	hasChanged := false
	for _, c := range unsyncedNames {
		var status syscall.Stat_t
		if !c.IsFileSynced && syscall.Lstat(private(c.Names[0]), &status) == nil && status.Ino == inode {
			c.IsFileSynced, hasChanged = true, true
		}
	}
	if hasChanged {
		keepNames(func(c *nameChange) bool { return c.IsFileSynced && !settings.IsBarePOSIX && !settings.IsFirstModel })
	}
}

// keepNames makes some changes durable, and writes the others down for the world.
func keepNames(isKept func(*nameChange) bool) {
	if len(unsyncedNames) == 0 {
		return
	}
	rest := undoable(unsyncedNames, isKept)
	for _, c := range unsyncedNames {
		if !slices.Contains(rest, c) {
			c.release()
		}
	}
	unsyncedNames = rest
	list := openContent(namesFile, syscall.O_WRONLY|syscall.O_CREAT|syscall.O_TRUNC, 0)
	defer list.close()
	list.write(must(json.Marshal(rest)), 0)
}

// undoable returns the changes that are not kept, and on which no kept one depends.
func undoable(changes []*nameChange, isKept func(*nameChange) bool) (rest []*nameChange) {
	var kept []string
	isPinned := func(name string) bool {
		return slices.ContainsFunc(kept, func(other string) bool { return isWithin(name, other) || isWithin(other, name) })
	}
	for _, c := range slices.Backward(changes) {
		if isKept(c) || slices.ContainsFunc(c.Names, isPinned) {
			kept = append(kept, c.Names...)
		} else {
			rest = append(rest, c)
		}
	}
	slices.Reverse(rest)
	return rest
}

// loseNames undoes none, all or some of the unsynced changes of names.
func (d *Disk) loseNames(random *rand.Rand, isSpared func(string) bool) (losses Losses) {
	data, err := os.ReadFile(filepath.Join(d.root, namesFile))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	var changes []*nameChange
	check(json.Unmarshal(must(data, err), &changes))
	keeps := []float64{0, 0, 0.3, 0.5, 1}[random.IntN(5)]
	commonlyLost := undoable(changes, func(c *nameChange) bool { return c.IsFileSynced })
	place := func(name string) string { return filepath.Join(d.root, private(name)) }
	for _, c := range slices.Backward(undoable(changes, func(c *nameChange) bool {
		return random.Float64() < keeps || isSpared != nil && isSpared(d.shortened(c.Names[0]))
	})) {
		name, what := c.Names[0], "removal of"
		switch c.Kind {
		case Create:
			what = "creation of"
			check(os.Remove(place(name)))
		case Rename:
			what = "rename to"
			check(os.Rename(place(name), place(c.Names[1])))
		}
		if c.Saved != "" {
			check(os.Rename(filepath.Join(d.root, c.Saved), place(name)))
		}
		// The earliest loss of each kind and name stands for the later ones.
		loss := Loss{File: d.shortened(name), Change: what, NeedsBarePOSIX: !slices.Contains(commonlyLost, c)}
		losses = slices.Insert(slices.DeleteFunc(losses, func(other Loss) bool { return other.File == loss.File && other.Change == what }), 0, loss)
	}
	return losses
}
