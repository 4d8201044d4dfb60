package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

var segmentEntries = 8 // scaled down, as a test would

var errUnreadable = errors.New("the log's reader lacks an entry that its writer counts")

// must stops the server at an error of the disk, since its memory may then be ahead of its files.
func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// encode returns a record: a checksum, JSON, and a newline.
func encode(value any) []byte {
	text, err := json.Marshal(value)
	must(err)
	return fmt.Appendf(nil, "%08x%s\n", crc32.ChecksumIEEE(text), text)
}

func decode(line []byte, value any) error {
	if len(line) < 9 || string(line[:8]) != fmt.Sprintf("%08x", crc32.ChecksumIEEE(line[8:len(line)-1])) {
		return errors.New("a record has a wrong checksum")
	}
	return json.Unmarshal(line[8:len(line)-1], value)
}

func list(dir, prefix string) (names []string, err error) {
	files, err := os.ReadDir(dir)
	for _, file := range files {
		if strings.HasPrefix(file.Name(), prefix) {
			names = append(names, file.Name())
		}
	}
	return names, err
}

func syncDir(dir string) error {
	file, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}

// A journal is a file of records.
type journal struct {
	*os.File
	ends []int64 // the offset after each record
}

// openJournal passes each record to take, and cuts off a last one that is incomplete. Any other bad record is an error.
func openJournal(path string, take func(line []byte) error) (*journal, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(file)
	if err != nil {
		return nil, err
	}
	j := &journal{File: file}
	for line := range bytes.Lines(data) {
		if !bytes.HasSuffix(line, []byte("\n")) && !bytes.Contains(line, []byte{0}) {
			if bug == "torn-tail-kept" && strings.Contains(path, "segment") {
				break // skips it, but the next record is written behind it
			}
			if err := file.Truncate(j.size()); err != nil {
				return nil, err
			}
			break
		}
		if err := take(line); err != nil {
			return nil, fmt.Errorf("%s at offset %d: %w", filepath.Base(path), j.size(), err)
		}
		j.ends = append(j.ends, j.size()+int64(len(line)))
	}
	return j, errors.Join(file.Sync(), syncDir(filepath.Dir(path)))
}

func (j *journal) size() int64 {
	if len(j.ends) == 0 {
		return 0
	}
	return j.ends[len(j.ends)-1]
}

// put appends records, and syncs them.
func (j *journal) put(records ...[]byte) error {
	if _, err := j.Write(slices.Concat(records...)); err != nil {
		return err
	}
	if err := j.Sync(); err != nil {
		return err
	}
	for _, record := range records {
		j.ends = append(j.ends, j.size()+int64(len(record)))
	}
	return nil
}

// keep cuts off all but the first records.
func (j *journal) keep(count int) error {
	j.ends = j.ends[:count]
	if err := j.Truncate(j.size()); err != nil {
		return err
	}
	return j.Sync()
}

type vote struct{ Term, VotedFor int }

func (n *Node) loadVote() (err error) {
	var last vote
	n.votes, err = openJournal(filepath.Join(n.Dir, "votes"), func(line []byte) error { return decode(line, &last) })
	n.term, n.votedFor = last.Term, last.VotedFor
	return err
}

func (n *Node) storeVote() { must(n.votes.put(encode(vote{n.term, n.votedFor}))) }

// A segment has the entries after an index. Its name has that index and its term.
type segment struct {
	*journal
	base int
}

// A Log is a row of segments, with a copy of their entries.
type Log struct {
	dir            string
	segments       []segment
	base, baseTerm int // of the entry before the first
	entries        []Entry
	last           int // the index that the writer has reached
}

func openLog(dir string) (*Log, error) {
	l := &Log{dir: dir}
	names, err := list(dir, "segment-")
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		var base, term int
		if fmt.Sscanf(name, "segment-%d-%d", &base, &term); i == 0 {
			l.base, l.baseTerm, l.last = base, term, base
		} else if base != l.last {
			return nil, fmt.Errorf("%s does not go on from entry %d", name, l.last)
		}
		if err := l.openSegment(base, term); err != nil {
			return nil, err
		}
	}
	return l, nil
}

func (l *Log) openSegment(base, term int) error {
	j, err := openJournal(filepath.Join(l.dir, fmt.Sprintf("segment-%08d-%d", base, term)), func(line []byte) error {
		var entry Entry
		err := decode(line, &entry)
		l.add(entry)
		return err
	})
	if err == nil {
		l.segments = append(l.segments, segment{j, base})
	}
	return err
}

func (l *Log) canRead(index int) bool   { return index >= l.base && index <= l.base+len(l.entries) }
func (l *Log) at(index int) Entry       { return l.entries[index-l.base-1] }
func (l *Log) has(index, term int) bool { return l.canRead(index) && l.termAt(index) == term }
func (l *Log) lastTerm() int            { return l.termAt(l.base + len(l.entries)) }

func (l *Log) termAt(index int) int {
	if index == l.base {
		return l.baseTerm
	}
	return l.at(index).Term
}

func (l *Log) between(prev, last int) []Entry {
	return slices.Clone(l.entries[prev-l.base : last-l.base])
}

// add appends in memory, until flush.
func (l *Log) add(entries ...Entry) {
	l.entries, l.last = append(l.entries, entries...), l.last+len(entries)
}

func (l *Log) flush() error {
	for {
		s := l.segments[len(l.segments)-1]
		stored, end := s.base+len(s.ends), l.base+len(l.entries)
		if stored == end {
			return nil
		}
		if len(s.ends) == segmentEntries {
			must(l.openSegment(stored, l.termAt(stored)))
			continue
		}
		var records [][]byte
		for _, entry := range l.between(stored, min(end, s.base+segmentEntries)) {
			records = append(records, encode(entry))
		}
		if err := s.put(records...); err != nil {
			return err
		}
	}
}

// cut removes the entries from an index on. It works from the end, so that a crash leaves no gap.
func (l *Log) cut(index int) error {
	at := len(l.segments) - 1
	for l.segments[at].base >= index {
		at--
	}
	s := l.segments[at]
	for len(l.segments) > at+1 {
		if err := l.remove(len(l.segments) - 1); err != nil {
			return err
		}
	}
	l.entries = l.entries[:index-1-l.base]
	if isEmptied := index-1 == s.base; !isEmptied || bug != "segment-start" {
		l.last = index - 1
	}
	return s.keep(index - 1 - s.base)
}

func (l *Log) remove(at int) error {
	s := l.segments[at]
	l.segments = slices.Delete(l.segments, at, at+1)
	if err := errors.Join(s.Close(), os.Remove(s.Name())); err != nil {
		return err
	}
	return syncDir(l.dir)
}

// compact removes the segments that end at an index or before it.
func (l *Log) compact(index int) error {
	for len(l.segments) > 1 && l.segments[1].base <= index {
		base := l.segments[1].base
		l.base, l.baseTerm, l.entries = base, l.termAt(base), slices.Clone(l.entries[base-l.base:])
		if err := l.remove(0); err != nil {
			return err
		}
	}
	return nil
}

// reset replaces the log by an empty one that goes on from a snapshot.
func (l *Log) reset(index, term int) error {
	for len(l.segments) > 0 {
		if err := l.remove(len(l.segments) - 1); err != nil {
			return err
		}
	}
	l.base, l.baseTerm, l.last, l.entries = index, term, index, nil
	return l.openSegment(index, term)
}
