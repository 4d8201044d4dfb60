// This file keeps the changes of names that no sync has made durable. ext4 and XFS write them to one
// journal, so a power loss undoes the latest ones. With Settings.ReordersNames it may undo any of them,
// but keeps the order of those that concern one name.
//
// A server's process notes each creation, rename and removal here, and to keep one is to make it
// durable. After a power loss, the world, the parent process, reads that list and undoes some. The
// settings IsLenient and IsFirstModel select the milder disks of older releases, for their saved runs.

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
	"strings"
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
	// Number counts the changes of names, from 1.
	Number int
	// Names has the path, and for a Rename then the old one.
	Names []string
	// Saved is a link to the file that had the path before, if any.
	Saved string
	// WasDir says that an empty directory had the path before.
	WasDir bool
	// IsExchange says that a Rename has swapped its two files.
	IsExchange bool
	// IsFileSynced says that only bare POSIX can undo the change.
	IsFileSynced bool
	// Inode is that of the file which has got the path, and Dirs has those of the directories of the Names.
	Inode uint64
	Dirs  []uint64
	// isDurable is set for a change that cannot be undone.
	isDurable bool
	// savedInode is the inode of Saved, once savedLinks has needed it.
	savedInode uint64
}

// The state of a server's process.
var (
	unsyncedNames  []*nameChange
	lastNameChange int
)

// losesNames returns whether a change of a name needs a sync.
func (s Settings) losesNames() bool { return s.ReordersNames || !s.IsLenient }

// beginNameChange returns a change that is about to be made, or nil if names are durable at once.
func beginNameChange(kind Kind, names ...string) *nameChange {
	if !settings.losesNames() {
		return nil
	}
	lastNameChange++
	change := &nameChange{Kind: kind, Number: lastNameChange}
	for _, name := range names {
		resolved := withoutLinks(name)
		// A change outside the private files cannot be undone.
		if resolved == "" || settings.IsLenient && resolved != path.Clean(name) {
			resolved, change.isDurable = name, true
		}
		change.Names = append(change.Names, resolved)
		change.Dirs = append(change.Dirs, inodeOf(private(path.Dir(resolved))))
	}
	// A further link preserves the file that is about to lose its name. A directory cannot be
	// linked.
	if kind != Create {
		saved := syncedDir + "/unlinked-" + strconv.Itoa(change.Number)
		if err := syscall.Link(private(names[0]), saved); err == nil {
			change.Saved = saved
		} else if err != syscall.ENOENT {
			change.WasDir = true
			change.durableIfLenient()
		}
	}
	return change
}

// withoutLinks resolves the directory of a path, since the world cannot follow a server's symbolic
// links. It returns "" if that is no private directory.
func withoutLinks(name string) string {
	name = path.Clean(name)
	dir, _ := filepath.EvalSymlinks(private(path.Dir(name)))
	if path.IsAbs(dir) {
		root, _ := filepath.EvalSymlinks(linkPrefix)
		dir = filesDir + strings.TrimPrefix(dir, root)
	}
	if !isWithin(dir, filesDir) {
		return ""
	}
	return path.Join("/", dir[len(filesDir):], path.Base(name))
}

func inodeOf(path string) uint64 {
	var status syscall.Stat_t
	syscall.Stat(path, &status)
	return status.Ino
}

// file returns the inode that has the change's path now, or 0.
func (c *nameChange) file() uint64 {
	var status syscall.Stat_t
	syscall.Lstat(private(c.Names[0]), &status)
	return status.Ino
}

// savedLinks returns the number of a file's links that are only kept for a power loss.
func savedLinks(inode uint64) (count uint32) {
	for _, c := range unsyncedNames {
		var status syscall.Stat_t
		if c.Saved != "" && c.savedInode == 0 && syscall.Lstat(c.Saved, &status) == nil {
			c.savedInode = status.Ino
		}
		if c.savedInode == inode {
			count++
		}
	}
	return count
}

// end records the change if it is made, and else drops it.
func (c *nameChange) end(isMade bool) {
	switch {
	case c == nil:
	case !isMade:
		c.release()
	default:
		c.Inode = c.file()
		c.isDurable = c.isDurable || settings.IsThirdModel && c.commitsDatabase()
		if unsyncedNames = append(unsyncedNames, c); len(unsyncedNames) > mostUnsyncedNames {
			unsyncedNames[0].isDurable = true
		}
		keepNames(func(other *nameChange) bool { return other.isDurable })
	}
}

// durableIfLenient marks a change that the earlier models never undo, and returns it.
func (c *nameChange) durableIfLenient() *nameChange {
	if c != nil && settings.IsLenient {
		c.isDurable = true
	}
	return c
}

// exchanges marks a Rename as one that swaps two files.
func (c *nameChange) exchanges() {
	if c.durableIfLenient() != nil {
		c.IsExchange = true
	}
}

func (c *nameChange) release() {
	var status syscall.Stat_t
	if c.Saved != "" && syscall.Lstat(c.Saved, &status) == nil {
		forget(&status)
		check(syscall.Unlink(c.Saved))
	}
}

// keepDir makes the names in a directory durable, and its own name.
func keepDir(inode uint64) {
	keepNames(func(c *nameChange) bool { return slices.Contains(c.Dirs, inode) })
	if !settings.IsLenient {
		keepNamesOf(inode)
	}
}

// keepNamesOf makes the names of a synced file durable, as ext4 and XFS do.
func keepNamesOf(inode uint64) {
	hasChanged := false
	for _, c := range unsyncedNames {
		if !c.IsFileSynced && (c.file() == inode || c.Inode == inode && !settings.IsLenient) {
			c.IsFileSynced, hasChanged = true, true
		}
	}
	if hasChanged {
		keepNames(func(c *nameChange) bool { return c.IsFileSynced && !settings.IsBarePOSIX && !settings.IsFirstModel })
	}
}

// keepNamesUpTo makes the changes up to a number durable, because a later change of a file's size is.
func keepNamesUpTo(number int) {
	if !settings.ReordersNames {
		keepNames(func(c *nameChange) bool { return c.Number <= number })
	}
}

// keepNames makes some changes durable, and writes the others down for the world.
func keepNames(isKept func(*nameChange) bool) {
	if len(unsyncedNames) == 0 {
		return
	}
	rest := settings.undoable(unsyncedNames, isKept)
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
func (s Settings) undoable(changes []*nameChange, isKept func(*nameChange) bool) (rest []*nameChange) {
	var kept []string
	// A kept change keeps all earlier ones, or with ReordersNames those on the same path, or above
	// or below it.
	isPinned := func(name string) bool {
		return slices.ContainsFunc(kept, func(other string) bool {
			return !s.ReordersNames || isWithin(name, other) || isWithin(other, name)
		})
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

// readList reads a JSON file of the directory synced, which may be missing.
func readList[T any](path string) (list []T) {
	data, err := os.ReadFile(path)
	if !errors.Is(err, os.ErrNotExist) {
		check(json.Unmarshal(must(data, err), &list))
	}
	return list
}

// loseNames undoes none, all or some of the unsynced changes of names.
func (d *Disk) loseNames(random *rand.Rand, isSpared func(string) bool) (losses Losses) {
	list, model := filepath.Join(d.root, namesFile), d.control.Settings
	if _, err := os.Stat(list); err != nil {
		return nil
	}
	changes := readList[*nameChange](list)
	// keeps is the chance of each change to survive.
	keeps := []float64{0, 0, 0.3, 0.5, 1}[random.IntN(5)]
	if d.LosesAll && !model.IsLenient {
		keeps = 0
	}
	// These are the changes that even ext4 and XFS could lose, which keep the names of a synced
	// file.
	commonlyLost := model.undoable(changes, func(c *nameChange) bool { return c.IsFileSynced })
	for _, c := range slices.Backward(model.undoable(changes, func(c *nameChange) bool {
		return random.Float64() < keeps || isSpared != nil && isSpared(d.shortened(c.Names[0]))
	})) {
		d.undo(c)
		// The earliest loss of each kind and name stands for the later ones.
		what := map[Kind]string{Create: "creation of", Rename: "rename to", Remove: "removal of"}[c.Kind]
		loss := Loss{File: d.shortened(c.Names[0]), Change: what, Call: callNames[c.Kind], NeedsBarePOSIX: !slices.Contains(commonlyLost, c)}
		losses = slices.Insert(slices.DeleteFunc(losses, func(other Loss) bool { return other.File == loss.File && other.Change == what }), 0, loss)
	}
	return losses
}

// undo reverts a change. The later changes of its names must have been reverted.
func (d *Disk) undo(c *nameChange) {
	place := func(name string) string { return filepath.Join(d.root, private(name)) }
	name := place(c.Names[0])
	switch {
	case c.IsExchange:
		aside := filepath.Join(d.root, syncedDir, "exchanged")
		check(errors.Join(os.Rename(name, aside), os.Rename(place(c.Names[1]), name), os.Rename(aside, place(c.Names[1]))))
		return
	case c.Kind == Create:
		check(os.RemoveAll(name))
	case c.Kind == Rename:
		check(os.Rename(name, place(c.Names[1])))
	}
	if c.WasDir {
		check(os.MkdirAll(name, 0o755))
	} else if c.Saved != "" {
		check(os.Rename(filepath.Join(d.root, c.Saved), name))
	}
}
