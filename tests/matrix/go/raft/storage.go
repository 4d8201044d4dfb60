package raft

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// A disk has a journal for each part of the state, so that the sync of one does not hide a bug of another.
type disk struct{ votes, entries, commits *os.File }

// openJournal passes each whole record of a file to take, and cuts off the rest.
func openJournal(path string, take func(record string)) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(file)
	whole := 0
	for line := range bytes.Lines(data) {
		_, record, _ := bytes.Cut(bytes.TrimSuffix(line, []byte("\n")), []byte(" "))
		if string(line) != lineOf(string(record)) {
			break
		}
		take(string(record))
		whole += len(line)
	}
	return file, errors.Join(err, file.Truncate(int64(whole)), file.Sync())
}

func lineOf(record string) string {
	return fmt.Sprintf("%08x %s\n", crc32.ChecksumIEEE([]byte(record)), record)
}

func write(file *os.File, lines string, isSynced bool) {
	_, err := file.WriteString(lines)
	if err == nil && isSynced {
		err = file.Sync()
	}
	if err != nil {
		panic(err)
	}
}

func (n *Node) recover() error {
	votes, votesErr := openJournal(filepath.Join(n.Dir, "votes"), func(record string) {
		fmt.Sscan(record, &n.term, &n.votedFor)
	})
	entries, entriesErr := openJournal(filepath.Join(n.Dir, "entries"), func(record string) {
		var index int
		var entry Entry
		numbers, command, _ := strings.Cut(record, ";")
		fmt.Sscan(numbers, &index, &entry.Term)
		entry.Key, entry.Value, _ = strings.Cut(command, " ")
		n.log = append(n.log[:index], entry)
	})
	commits, commitsErr := openJournal(filepath.Join(n.Dir, "commits"), func(record string) {
		fmt.Sscan(record, &n.commit)
	})
	n.disk, n.commit = &disk{votes, entries, commits}, min(n.commit, n.last())
	dir, err := os.Open(n.Dir)
	if err != nil {
		return err
	}
	return errors.Join(votesErr, entriesErr, commitsErr, dir.Sync(), dir.Close())
}

func (n *Node) storeVote() {
	vote := n.votedFor
	if n.Bug == "vote-not-stored" {
		vote = nobody
	}
	write(n.disk.votes, lineOf(fmt.Sprint(n.term, vote)), n.Bug != "vote-not-synced")
}

// storeEntries replaces the stored entries from an index on.
func (n *Node) storeEntries(from int, isSynced bool) {
	var lines bytes.Buffer
	for i, entry := range n.log[from:] {
		lines.WriteString(lineOf(fmt.Sprintf("%d %d;%s %s", from+i, entry.Term, entry.Key, entry.Value)))
	}
	write(n.disk.entries, lines.String(), isSynced)
}

// storeCommit needs no sync, since an earlier commit index is right too.
func (n *Node) storeCommit() { write(n.disk.commits, lineOf(fmt.Sprint(n.commit)), false) }
