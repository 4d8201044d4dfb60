// This file simulates a power loss: it edits the files of a server that is down, and takes away data
// that was never synced. It runs in the world, the process that controls the cluster.
//
// Each file with unsynced changes has a copy with its content at the last sync (synced.go). PowerLoss
// compares the two, and draws for each file whether it keeps all changes, none, or some. In the last
// case the file is torn between sectors. For example, of three appended sectors only the first may
// survive. The result lists the losses, for the report of a finding.

package disk

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// A Loss is what a power loss has taken from one file.
type Loss struct {
	File string
	// Bytes counts the bytes that have changed, vanished or come back.
	Bytes int64
	// IsTorn says that other unsynced bytes have survived.
	IsTorn bool
	// Change, unless empty, says that a change of the file's name is lost instead, such as "creation of".
	Change string
	// Call names the call of that change, as the reports of calls do.
	Call string
	// NeedsBarePOSIX says that ext4 and XFS would have kept the change.
	NeedsBarePOSIX bool
	// WasInMemory says that the whole file is lost, since its file system has no disk.
	WasInMemory bool
	// IsSQLite says that the file is a database of SQLite, or its journal. That only selects advice.
	IsSQLite bool
}

// Losses are the losses of one disk.
type Losses []Loss

// String returns a text such as "41 unsynced bytes of raft.log", or "" if nothing is lost.
func (losses Losses) String() string {
	var parts []string
	for _, loss := range losses {
		part := fmt.Sprintf("%d unsynced bytes of %s", loss.Bytes, loss.File)
		if loss.Bytes == 1 {
			part = "1 unsynced byte of " + loss.File
		}
		if loss.Change != "" {
			part = "the " + loss.Change + " " + loss.File + " (its directory was not synced)"
		}
		if loss.WasInMemory {
			part = loss.File + " (its file system is in memory)"
		}
		if loss.IsTorn {
			part += " (a torn write)"
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, " and ")
}

// PowerLoss takes none, all or a part of each file's unsynced changes, unless it is spared. The
// life must have ended.
func (d *Disk) PowerLoss(seed uint64, isSpared func(name string) bool) (losses Losses, err error) {
	defer onIOError(func(problem error) { err = problem })
	random := rand.New(rand.NewPCG(seed, 0))
	losses = d.loseNames(random, isSpared)
	// The journal has the sizes of files too, so no append or truncation may outlast an earlier rename.
	losesAll := d.LosesAll || len(losses) > 0 && !d.control.ReordersNames
	losses = append(losses, d.changeUnsynced(func(name string, live, synced content, h header) Loss {
		// With HasDropped, loseUnsynced takes everything.
		h.HasDropped = h.HasDropped || losesAll
		if isSpared == nil || !isSpared(name) {
			return loseUnsynced(live, synced, h, random)
		}
		// The loss is undone, so that the other files get the same random numbers.
		data := live.head(live.size())
		loseUnsynced(live, synced, h, random)
		live.resize(int64(len(data)))
		live.write(data, 0)
		return Loss{}
	})...)
	check(d.markSQLite(losses))
	losses = append(losses, d.loseMemory(isSpared)...)
	return losses, d.KeepAll()
}

// markSQLite sets IsSQLite of the losses, by the header of each database.
func (d *Disk) markSQLite(losses Losses) error {
	const header = "SQLite format 3\x00"
	return d.walk(func(path, name string, info os.FileInfo) error {
		for i, loss := range losses {
			if slices.Contains([]string{name, name + "-journal", name + "-wal"}, loss.File) && info.Size() >= int64(len(header)) {
				editing(path, info, func(live content) {
					losses[i].IsSQLite = loss.IsSQLite || string(live.head(int64(len(header)))) == header
				})
			}
		}
		return nil
	})
}

// loseMemory removes the files in /dev/shm, which no sync makes durable. Those of a project that
// is itself there have relative names, and stay.
func (d *Disk) loseMemory(isSpared func(name string) bool) (losses Losses) {
	if d.control.IsLenient {
		return nil
	}
	check(d.walk(func(path, name string, info os.FileInfo) error {
		if !isWithin(name, "/dev/shm") || isSpared != nil && isSpared(name) {
			return nil
		}
		losses = append(losses, Loss{File: name, Bytes: info.Size(), WasInMemory: true})
		return os.Remove(path)
	}))
	return losses
}

// Evict takes the data that failed syncs have dropped, with the later unsynced changes of those files.
// The life must have ended. If the next one could still read that data, no store could trust its files.
func (d *Disk) Evict() (losses Losses, err error) {
	defer onIOError(func(problem error) { err = problem })
	if !d.hasDropped {
		return nil, nil
	}
	return d.changeUnsynced(func(_ string, live, synced content, h header) Loss {
		if !h.HasDropped {
			return Loss{}
		}
		return loseUnsynced(live, synced, h, nil)
	}), nil
}

// changeUnsynced calls lose for each file that may have unsynced changes. After a loss, it has none.
func (d *Disk) changeUnsynced(lose func(name string, live, synced content, h header) Loss) (losses Losses) {
	var seen []string
	check(d.walk(func(path, name string, info os.FileInfo) (err error) {
		copied := filepath.Join(d.root, syncedPath(info.Sys().(*syscall.Stat_t).Ino))
		if slices.Contains(seen, copied) { // a further link
			return nil
		}
		seen = append(seen, copied)
		d.withSynced(path, info, func(live, synced content, h header) {
			if loss := lose(name, live, synced, h); loss.Bytes > 0 {
				loss.File = name
				losses, err = append(losses, loss), os.Remove(copied)
			}
		})
		return err
	}))
	return losses
}

// withSynced calls edit with a file and its synced copy, unless it has none and so is durable.
func (d *Disk) withSynced(path string, info os.FileInfo, edit func(live, synced content, h header)) {
	copied := filepath.Join(d.root, syncedPath(info.Sys().(*syscall.Stat_t).Ino))
	if _, err := os.Stat(copied); err != nil {
		return
	}
	editing(path, info, func(live content) {
		synced := openContent(copied, syscall.O_RDWR, contentOffset)
		defer synced.close()
		var h header
		content{synced.descriptor, 0}.read(h.bytes(), 0)
		edit(live, synced, h)
	})
}

// loseUnsynced reverts a file to its synced copy, wholly, in part or not at all. If h.HasDropped,
// it always reverts all, and random may be nil.
func loseUnsynced(live, synced content, h header, random *rand.Rand) Loss {
	size, syncedSize := live.size(), synced.size()
	changed := differences(live, synced, min(size, syncedSize))
	if size == syncedSize && len(changed) == 0 {
		return Loss{}
	}
	// A new file is not torn, since even bbolt does not survive that.
	mayTear := syncedSize > 0 && !h.IsAtomic
	// Of five ways, 0 keeps all, 1 and 2 lose all, and 3 and 4 tear the file if it may be torn.
	way := 1
	if !h.HasDropped {
		way = random.IntN(5)
	}
	switch {
	case way == 0:
		return Loss{}
	case way > 2 && mayTear:
		if !h.IsResized {
			h.Kept, h.Allocated = syncedSize, syncedSize
		}
		return tear(live, synced, h, random)
	}
	live.resize(syncedSize)
	live.copyFrom(synced, synced.extents(span{size, syncedSize})...)
	return Loss{Bytes: revert(live, synced, changed) + max(size-syncedSize, syncedSize-size)}
}

// tear keeps the truncations, some of the overwritten sectors, and a prefix of the appended ones.
func tear(live, synced content, h header, random *rand.Rand) Loss {
	size := live.size()
	// Bytes below end were overwritten, and those beyond it appended. Truncations have left h.Kept.
	end := min(h.Allocated, size)
	synced.resize(h.Kept)
	changed := differences(live, synced, end)
	lost := changed[random.IntN(len(changed)+1):]
	if random.IntN(2) == 0 { // out of order
		lost = slices.DeleteFunc(slices.Clone(changed), func(difference) bool { return random.IntN(2) == 0 })
	}
	isTorn := len(lost) < len(changed)
	// The first appended bytes share their sector with the last allocated ones.
	sharesLostSector := len(lost) > 0 && lost[len(lost)-1].from/sector == end/sector
	if boundaries := (size-1)/sector - end/sector; boundaries > 0 && !sharesLostSector {
		end, isTorn = (end/sector+1+random.Int64N(boundaries))*sector, true
	}
	live.resize(end)
	return Loss{Bytes: revert(live, synced, lost) + size - end, IsTorn: isTorn}
}

// A difference is a sector in which two contents differ, and the number of bytes that do.
type difference struct {
	span
	bytes int64
}

// differences compares two contents up to an offset.
func differences(a, b content, end int64) (found []difference) {
	extents := append(a.extents(span{0, end}), b.extents(span{0, end})...)
	slices.SortFunc(extents, func(x, y span) int { return int(x.from - y.from) })
	left, right := buffer[:len(buffer)/2], buffer[len(buffer)/2:]
	at := int64(0)
	for _, extent := range extents {
		for at = max(at, extent.from/sector*sector); at < extent.to; at += int64(len(left)) {
			a.read(left, at)
			b.read(right, at)
			length := min(int64(len(left)), end-at)
			for from := int64(0); from < length; from += sector {
				to := min(from+sector, length)
				if count := differingBytes(left[from:to], right[from:to]); count > 0 {
					found = append(found, difference{span{at + from, at + to}, count})
				}
			}
		}
	}
	return found
}

func differingBytes(a, b []byte) (count int64) {
	if bytes.Equal(a, b) {
		return 0
	}
	for i := range a {
		if a[i] != b[i] {
			count++
		}
	}
	return count
}

// revert restores sectors, and returns the number of bytes that this changes.
func revert(live, synced content, sectors []difference) (count int64) {
	for _, d := range sectors {
		live.copyFrom(synced, d.span)
		count += d.bytes
	}
	return count
}

// Read calls visit with the name and the content of each file, without the zeros at its end.
func (d *Disk) Read(visit func(name, data string)) (err error) {
	defer onIOError(func(problem error) { err = problem })
	return d.walk(func(path, name string, info os.FileInfo) error {
		editing(path, info, func(live content) { visit(name, string(live.head(live.dataEnd(live.size())))) })
		return nil
	})
}

// Unsynced returns the names of the files that have grown since their last sync.
func (d *Disk) Unsynced() (names []string, err error) {
	err = d.walk(func(_, name string, info os.FileInfo) error {
		copied, missing := os.Stat(filepath.Join(d.root, syncedPath(info.Sys().(*syscall.Stat_t).Ino)))
		if missing == nil && copied.Size()-contentOffset < info.Size() && info.Size() > 0 {
			names = append(names, name)
		}
		return nil
	})
	return names, err
}
