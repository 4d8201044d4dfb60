// This file damages the files of a server that is down. Damaged bytes become zeros, which no text
// format accepts, and which never make a record seem longer than its file.

package disk

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// mostSearched is the length of a file's beginning in which a record may go bad.
const mostSearched = 16 << 20

// TearRecord ends the unsynced data at the end of one file at any byte, or lets zeros replace the rest.
// It returns nothing if there is no such data. A PowerLoss must follow.
func (d *Disk) TearRecord(seed uint64) (losses Losses, err error) {
	defer onIOError(func(problem error) { err = problem })
	random, isTorn := rand.New(rand.NewPCG(seed, 1)), false
	// live is the file, and synced its copy from the last sync. Of that copy, h.Kept bytes have
	// outlasted any truncation since, and h.Allocated is the size without the appended bytes.
	losses = d.changeUnsynced(func(name string, live, synced content, h header) (loss Loss) {
		if !h.IsResized {
			h.Kept, h.Allocated = synced.size(), synced.size()
		}
		size := live.size()
		from, to := synced.dataEnd(h.Kept), live.dataEnd(size)
		head := func() []byte { return live.head(min(to, sector*8)) }
		// Only one file is torn. It must hold state, have an append of two bytes or more, and
		// neither have replaced another by a rename nor have had a failed sync.
		if isTorn || h.IsAtomic || h.HasDropped || to-from < 2 || !d.mayDamage(seed, name, head) {
			return Loss{}
		}
		cut := from + 1 + random.Int64N(to-from-1)
		// Two times in three the file ends at the cut. Otherwise zeros fill it up to its old size.
		if live.resize(cut); random.IntN(3) > 0 {
			size = min(size, max(cut, h.Allocated))
		}
		live.resize(size)
		isTorn = true
		return Loss{Bytes: to - cut, IsTorn: true}
	})
	if isTorn && !d.control.ReordersNames { // a part of the append has reached the journal, after the names
		err = os.RemoveAll(filepath.Join(d.root, namesFile))
	}
	return losses, err
}

// Corrupt makes a few bytes of one file bad: those of a text, if some file has it. It returns them in
// words, or "" if no file has data. The last byte and the ends of lines stay, since no store could tell
// their loss from a torn write. All files become durable.
func (d *Disk) Corrupt(seed uint64, text string) (words string, err error) {
	defer onIOError(func(problem error) { err = problem })
	check(d.KeepAll())
	type candidate struct {
		path, name string
		info       os.FileInfo
		data       []byte
	}
	var all []candidate
	check(d.walk(func(path, name string, info os.FileInfo) error {
		editing(path, info, func(live content) {
			data := live.head(live.dataEnd(min(live.size(), mostSearched)))
			if len(data) > 1 && d.mayDamage(seed, name, func() []byte { return data }) {
				all = append(all, candidate{path, name, info, data[:len(data)-1]})
			}
		})
		return nil
	}))
	holders := slices.DeleteFunc(slices.Clone(all), func(c candidate) bool { return text == "" || !bytes.Contains(c.data, []byte(text)) })
	if len(holders) > 0 {
		all, words = holders, ", in "+text
	} else if len(all) == 0 {
		return "", nil
	}
	random := rand.New(rand.NewPCG(seed, 0))
	chosen := all[random.IntN(len(all))]
	data, isSpared := chosen.data, func(char byte) bool { return char == 0 || char == '\n' }
	from := random.IntN(len(data))
	if len(holders) > 0 {
		from = bytes.LastIndex(data, []byte(text))
	}
	// Find the next byte that may go bad, wrapping around, and then take up to four in a row.
	for turns := 0; isSpared(data[from]); from, turns = (from+1)%len(data), turns+1 {
		if turns == len(data) {
			return "", nil
		}
	}
	to := from + 1
	for to < min(from+4, len(data)) && !isSpared(data[to]) {
		to++
	}
	editing(chosen.path, chosen.info, func(live content) { live.write(make([]byte, to-from), int64(from)) })
	return fmt.Sprintf("bad bytes at offset %d of %d in %s%s", from, chosen.info.Size(), chosen.name, words), nil
}

// editing opens a file for the world, and afterwards restores its mode and its time.
func editing(path string, info os.FileInfo, edit func(live content)) {
	check(os.Chmod(path, 0o600))
	live := openContent(path, syscall.O_RDWR, 0)
	defer live.close()
	edit(live)
	check(os.Chmod(path, info.Mode()))
	check(os.Chtimes(path, info.ModTime(), info.ModTime()))
}

func (c content) head(length int64) []byte {
	data := make([]byte, length)
	c.read(data, 0)
	return data
}

// dataEnd returns the offset after the last byte below a limit that is not zero.
func (c content) dataEnd(limit int64) int64 {
	for _, extent := range slices.Backward(c.extents(span{0, limit})) {
		for to := extent.to; to > extent.from; to -= int64(len(buffer)) {
			from := max(extent.from, to-int64(len(buffer)))
			c.read(buffer[:to-from], from)
			if length := len(bytes.TrimRight(buffer[:to-from], "\x00")); length > 0 {
				return from + int64(length)
			}
		}
	}
	return 0
}
