// This file handles a server whose process is killed while its machine keeps running. The unsynced
// writes are still in the kernel's cache, so the restarted server (its next life) reads them. But
// until that one syncs them, a power loss can still take them.
//
// So after the kill, Disk.Kill compares each file with its synced copy, and saves the differences as
// an inheritance. The new process reads them in loadInherited, and treats them as its own unsynced
// writes.

package disk

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

const inheritedFile = syncedDir + "/inherited"

// An inheritance is a file with unsynced changes of an earlier life.
type inheritance struct {
	Inode  uint64
	Header header
	// Unsynced has the start and the end of each changed part.
	Unsynced [][2]int64
}

// Kill prepares the files for the next life, after one has ended without a power loss.
func (d *Disk) Kill() (err error) {
	// In the runs that older releases have saved, a kill makes everything durable.
	if d.control.IsLenient {
		return d.KeepAll()
	}
	defer onIOError(func(problem error) { err = problem })
	changes := readList[*nameChange](filepath.Join(d.root, namesFile))
	d.hasDropped, d.inherits = false, len(changes) > 0
	// needed lists what must stay in the directory of the synced copies. All else there is removed.
	needed, inherited := []string{namesFile}, []inheritance{}
	inherit := func(path, name string, info os.FileInfo) error {
		inode := info.Sys().(*syscall.Stat_t).Ino
		d.withSynced(path, info, func(live, synced content, h header) {
			parts, size := changedParts(live, synced), live.size()
			if len(parts) == 0 && size == synced.size() {
				return
			}
			if h.IsResized { // what follows a truncation is new, even if it equals the old bytes
				for _, extent := range live.extents(span{h.Kept, size}) {
					parts = append(parts, [2]int64{extent.from, extent.to})
				}
			}
			if len(parts) == 0 { // only zeros are appended
				parts = append(parts, [2]int64{min(size, synced.size()), size})
			}
			needed, inherited = append(needed, syncedPath(inode)), append(inherited, inheritance{inode, h, parts})
			d.inherits = d.inherits || d.holdsState(name, func() []byte { return live.head(min(size, sector*8)) })
		})
		return nil
	}
	check(d.walk(inherit))
	// A file that an unsynced removal or rename has replaced may come back, with its own changes.
	for _, c := range changes {
		saved := filepath.Join(d.root, c.Saved)
		if needed = append(needed, c.Saved); c.Saved != "" && must(os.Lstat(saved)).Mode().IsRegular() {
			check(inherit(saved, c.Names[0], must(os.Lstat(saved))))
		}
	}
	for _, entry := range must(os.ReadDir(filepath.Join(d.root, syncedDir))) {
		if name := filepath.Join(syncedDir, entry.Name()); !slices.Contains(needed, name) {
			check(os.Remove(filepath.Join(d.root, name)))
		}
	}
	return os.WriteFile(filepath.Join(d.root, inheritedFile), must(json.Marshal(inherited)), 0o600)
}

// KeepAll makes all files durable. The life must have ended.
func (d *Disk) KeepAll() error {
	d.hasDropped, d.inherits = false, false
	synced := filepath.Join(d.root, syncedDir)
	return errors.Join(os.RemoveAll(synced), os.Mkdir(synced, 0o700))
}

// Inherits returns whether the latest life has begun with a state that may not be durable.
func (d *Disk) Inherits() bool { return d.inherits }

// changedParts returns the sectors in which a file differs from its copy, joined where they touch.
func changedParts(live, synced content) (parts [][2]int64) {
	for _, changed := range differences(live, synced, live.size()) {
		if last := len(parts) - 1; last >= 0 && parts[last][1] == changed.from {
			parts[last][1] = changed.to
		} else {
			parts = append(parts, [2]int64{changed.from, changed.to})
		}
	}
	return parts
}

// loadInherited lets a new life know the changes that Kill has left unsynced.
func loadInherited() {
	unsyncedNames = readList[*nameChange](namesFile)
	for _, c := range unsyncedNames {
		lastNameChange = c.Number
	}
	for _, it := range readList[inheritance](inheritedFile) {
		f := &file{inode: it.Inode, header: it.Header, namesBefore: lastNameChange}
		for _, part := range it.Unsynced {
			f.unsynced = append(f.unsynced, span{part[0], part[1]})
		}
		files[it.Inode] = f
	}
}
