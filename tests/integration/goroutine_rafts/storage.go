// This file replaces the storage of the example. The words of $CASE choose a design, and a bug.

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"raftref/goroutines"
)

var (
	words  = strings.Fields(os.Getenv("CASE"))
	server *goroutines.Server
	// size is the length of the log file's whole records.
	size int64
	// unstored, unless 0, is the first index that a failed store has left out.
	unstored int
	abstains bool
	// resumed is the index after which the state machine goes on.
	resumed int
)

func has(word string) bool { return slices.Contains(words, word) }

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func at(name string) string { return filepath.Join(server.Dir, name) }

func configured(config goroutines.Config) goroutines.Config {
	if has("damage") {
		config.DiskFaults |= goroutines.TornRecords | goroutines.BadRecords
	}
	if has("no-faults") {
		config.DiskFaults = 0
	}
	if has("short-pauses") {
		config.Without |= goroutines.LongPauses
	}
	config.BarePOSIX = has("posix")
	config.DurableMachine, config.RecoversFromErrors, config.RepairsDamage = has("machine") || has("background"), has("recovers"), has("repairs")
	return config
}

func (n *Node) calls() map[string]func(context.Context) error {
	if !has("snapshots") {
		return nil
	}
	return map[string]func(context.Context) error{"compact": n.compact}
}

// store reports whether the server may act as if its state were durable.
func (n *Node) store(what string, from int) bool {
	if unstored > 0 {
		from = min(from, unstored)
	}
	err := n.save(from)
	for attempts := 0; err != nil && (has("rewrites") || has("appends-again") && attempts < 100); attempts++ {
		err = n.save(from)
	}
	isSync := err != nil && strings.HasPrefix(err.Error(), "sync")
	switch unstored = 0; {
	case err == nil, has("ignores-" + what), has("ignores-syncs") && isSync, has("ignores-writes") && !isSync:
		return true
	case has("refuses"):
		if n.role = "follower"; !has("forgets-to-store") {
			unstored = from
		}
		return false
	case has("panics"):
		panic(err)
	case has("stays-silent"):
		select {}
	case has("interface"):
		server.Stop(err)
	}
	log.Fatal(err)
	return false
}

func (n *Node) mayAcknowledge() bool { return unstored == 0 || n.store("entry", unstored) }

func (n *Node) save(from int) (err error) {
	data, _ := json.Marshal(record{n.term, n.votedFor, from, n.log[from:]})
	data = append(data, '\n')
	switch {
	case has("in-memory"):
		return errors.Join(server.TryWrite(nil), server.TrySync(nil))
	case has("interface"):
		if err := server.TryWrite(func() { n.file.Write(data) }); err != nil {
			return err
		}
		return server.TrySync(func() { n.file.Sync() })
	case has("keys"):
		return n.saveKeys(from)
	case has("segments"):
		return n.saveSegments(from)
	case has("one-file"):
		return replace("snapshot", record{n.term, n.votedFor, 1, n.log[1:]})
	case has("rewrites"), has("refuses"):
		err = n.file.Truncate(size)
	}
	if err == nil {
		_, err = n.file.Write(data)
	}
	if err == nil {
		if err = n.file.Sync(); err != nil && has("syncs-again") {
			err = n.file.Sync()
		}
	}
	if err == nil {
		size += int64(len(data))
	}
	return err
}

// replace replaces a file by a rename.
func replace(name string, value any) error {
	file, err := os.Create(at(name + ".new"))
	if err != nil {
		return err
	}
	defer file.Close()
	if err = json.NewEncoder(file).Encode(value); err == nil && !has("renames-unsynced") && !has("renames-first") {
		err = file.Sync()
	}
	if err == nil && has("removes-first") {
		os.Remove(at(name))
	}
	if err == nil {
		err = os.Rename(file.Name(), at(name))
	}
	if err == nil && has("renames-first") {
		err = file.Sync()
	}
	if err == nil {
		err = syncDir()
	}
	return err
}

func syncDir() error {
	dir, err := os.Open(server.Dir)
	if err != nil || has("no-dir-sync") {
		return err
	}
	defer dir.Close()
	return dir.Sync()
}

// read decodes a file, and reports whether it exists.
func read(name string, into any) bool {
	data, err := os.ReadFile(at(name))
	if errors.Is(err, os.ErrNotExist) || err != nil && has("unreadable-is-missing") {
		return false
	}
	must(err)
	if err = json.Unmarshal(data, into); !has("bad-is-missing") {
		must(err)
	}
	return err == nil
}

// compact moves the records of the log file into a snapshot.
func (n *Node) compact(context.Context) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	cut := func() {
		must(n.file.Truncate(0))
		must(n.file.Sync())
		size = 0
	}
	if has("cuts-first") {
		cut()
	}
	if err := replace("snapshot", record{n.term, n.votedFor, 1, n.log[1:]}); !has("cuts-anyway") {
		must(err)
	}
	cut()
	return nil
}

func segments() []string {
	files, err := os.ReadDir(server.Dir)
	must(err)
	var names []string
	for _, file := range files {
		if strings.HasPrefix(file.Name(), "segment-") {
			names = append(names, file.Name())
		}
	}
	return names
}

// saveSegments writes a record for each entry, and syncs once. A full log file becomes a segment.
func (n *Node) saveSegments(from int) (err error) {
	const segmentSize = 1500
	for index := from; index == from || index < len(n.log); index++ {
		if size > segmentSize {
			if !has("rolls-unsynced") {
				must(n.file.Sync())
			}
			n.file.Close()
			must(os.Rename(at("raft.log"), at(fmt.Sprintf("segment-%04d", len(segments())))))
			n.file, err = os.OpenFile(at("raft.log"), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
			must(err)
			must(syncDir())
			size = 0
		}
		data, _ := json.Marshal(record{n.term, n.votedFor, index, n.log[index:min(index+1, len(n.log))]})
		count, err := n.file.Write(append(data, '\n'))
		must(err)
		size += int64(count)
	}
	return n.file.Sync()
}

// saveKeys stores each entry under a key of its own.
func (n *Node) saveKeys(from int) (err error) {
	key := func(index int) string { return fmt.Sprint("entry-", index) }
	removeFrom := func(first int) {
		last := first - 1
		for read(key(last+1), new(Entry)) {
			last++
		}
		for ; last >= first; last-- {
			must(os.Remove(at(key(last))))
			must(syncDir())
		}
	}
	if from == len(n.log) {
		return replace("snapshot", record{n.term, n.votedFor, 1, nil})
	}
	if !has("overwrites-first") {
		removeFrom(from)
	}
	for index := from; index < len(n.log); index++ {
		must(replace(key(index), n.log[index]))
	}
	removeFrom(len(n.log))
	return nil
}

// storeCommit stores the commit index in a file of its own.
func (n *Node) storeCommit(index int, isLogStored bool) {
	if has("stores-commit") && isLogStored != has("commit-first") && index > n.commitIndex {
		must(replace("commit", index))
	}
}

func (n *Node) take(r record) {
	for len(n.log) < r.From { // a lost snapshot
		n.log = append(n.log, Entry{})
	}
	n.term, n.votedFor, n.log = r.Term, r.VotedFor, append(n.log[:r.From], r.Entries...)
}

func (n *Node) loadSegments() {
	for _, name := range segments() {
		data, err := os.ReadFile(at(name))
		must(err)
		for line := range bytes.Lines(data) {
			if r := (record{}); json.Unmarshal(line, &r) == nil {
				n.take(r)
			}
		}
	}
}

func (n *Node) load(string) (err error) {
	if has("in-memory") {
		return nil
	}
	if has("interface") {
		must(server.TryRead(nil))
	}
	var snapshot record
	if read("snapshot", &snapshot) {
		n.take(snapshot)
	}
	for entry := (Entry{}); has("keys") && read(fmt.Sprint("entry-", len(n.log)), &entry); {
		n.log = append(n.log, entry)
	}
	if has("segments") {
		n.loadSegments()
	}
	n.file, err = os.OpenFile(at("raft.log"), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	must(err)
	data, err := io.ReadAll(n.file)
	if !has("unreadable-is-end") {
		must(err)
	}
	read("abstains", &abstains)
	for line := range bytes.Lines(data) {
		var r record
		if !bytes.HasSuffix(line, []byte("\n")) {
			break
		}
		if err := json.Unmarshal(line, &r); err != nil {
			if abstains = has("abstains"); abstains && !has("forgets-damage") {
				must(replace("abstains", true))
			} else if !abstains && !has("cuts-at-bad-record") {
				return err
			}
			break
		}
		n.take(r)
		size += int64(len(line))
	}
	if has("keeps-torn-record") {
		size = int64(len(data))
	}
	if has("repairs-in-place") {
		must(n.file.Truncate(0))
		_, err = n.file.Write(data[:size])
		must(err)
	}
	must(n.file.Truncate(size))
	for !n.store("start", len(n.log)) {
		time.Sleep(heartbeatInterval)
	}
	read("commit", &n.commitIndex)
	n.resume()
	return syncDir()
}

// A machine is the durable state machine.
type machine struct {
	Index  int
	Values map[string]string
}

// background is a state machine that a goroutine of its own stores now and then.
var background struct {
	sync.Mutex
	machine
}

func (n *Node) resumeInBackground() {
	background.Values = map[string]string{}
	read("machine", &background.machine)
	resumed, n.values = background.Index, maps.Clone(background.Values)
	server.Resume(resumed)
	go func() {
		for stored := resumed; ; time.Sleep(heartbeatInterval * 3 / 2) {
			background.Lock()
			if background.Index > stored {
				stored = background.Index
				must(replace("machine", background.machine))
			}
			background.Unlock()
		}
	}()
}

// applyInBackground applies an entry in two steps. After a crash between them, applying it again is
// harmless, but skipping it is not.
func applyInBackground(index int, operation Operation) {
	steps := []func(){func() { background.Values[operation.Key] = operation.Value }, func() { background.Index = index }}
	if operation.Value == "" {
		steps = steps[1:]
	} else if has("index-first") {
		slices.Reverse(steps)
	}
	for _, step := range steps {
		background.Lock()
		step()
		background.Unlock()
	}
}

func (n *Node) resume() {
	if has("background") {
		n.resumeInBackground()
	}
	if !has("machine") {
		return
	}
	stored := machine{Values: n.values}
	read("machine", &stored)
	server.Resume(stored.Index)
	if resumed = stored.Index; has("repeats-last") {
		resumed = max(resumed-1, 0)
	} else if has("resumes-at-commit") {
		resumed = n.commitIndex
	}
}

func (n *Node) storeMachine(index int) {
	for abstains && has("never-applies") {
		n.committed.Wait()
	}
	if has("background") {
		applyInBackground(index, n.log[index].Command)
	}
	if has("machine") {
		must(replace("machine", machine{index, n.values}))
	}
}
