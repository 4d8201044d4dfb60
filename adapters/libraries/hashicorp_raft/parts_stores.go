// This file tests the snapshot stores of hashicorp/raft, and its readers of peers.json.
//
// parts.go runs these tests outside the simulated cluster. A partCheck's expect reports a broken
// promise of the library's documentation, and its require ends the test at an error. Files go to
// the working directory, which belongs to the run.

package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

var voterAndNonVoter = raft.Configuration{Servers: []raft.Server{{ID: "1", Address: "a"}, {ID: "2", Address: "b", Suffrage: raft.Nonvoter}}}

// contentOf returns the data of the snapshot at pos, which exceeds a buffer of bufio.
func contentOf(pos position) string { return strings.Repeat(pos.String(), 400) }

// write returns the open sink of a snapshot, with all its data.
func (p partCheck) write(store raft.SnapshotStore, pos position) raft.SnapshotSink {
	time.Sleep(time.Second)
	_, link := raft.NewInmemTransport("a")
	sink, err := store.Create(raft.SnapshotVersionMax, pos.index, pos.term, voterAndNonVoter, 2, link)
	p.require("Create", err)
	for chunk := range slices.Chunk([]byte(contentOf(pos)), 1000) {
		count, err := sink.Write(chunk)
		p.expect(count == len(chunk) && err == nil, "write", "takes %d of %d bytes, with error %v", count, len(chunk), err)
	}
	return sink
}

// expectListed checks that a store has exactly these snapshots, in this order.
func (p partCheck) expectListed(store raft.SnapshotStore, clause string, expected ...position) {
	list, err := store.List()
	p.require("List", err)
	var found []position
	for _, listed := range list {
		pos := position{listed.Index, listed.Term}
		found = append(found, pos)
		meta, reader, err := store.Open(listed.ID)
		p.require("Open", err)
		data, err := io.ReadAll(reader)
		p.require("Read", err, reader.Close())
		p.expect(string(data) == contentOf(pos), "data", "returns other data than was written")
		isIntact := meta.Size == int64(len(data)) && meta.Version == raft.SnapshotVersionMax && len(meta.Peers) > 0 &&
			meta.ConfigurationIndex == 2 && slices.Equal(meta.Configuration.Servers, voterAndNonVoter.Servers)
		p.expect(isIntact && reflect.DeepEqual(meta, listed), "metadata", "returns other metadata than was written")
	}
	p.expect(slices.Equal(found, expected), clause, "lists the snapshots %v instead of %v ("+clause+")", found, expected)
}

// checkSnapshotStore checks an empty store that retains this many snapshots, and returns those it has.
func checkSnapshotStore(p partCheck, store raft.SnapshotStore, retained int) (kept []position) {
	p.expectListed(store, "empty")
	_, link := raft.NewInmemTransport("a")
	_, err := store.Create(raft.SnapshotVersionMax+1, 1, 1, voterAndNonVoter, 1, link)
	p.expect(err != nil, "version", "creates a snapshot of an unknown version")
	var ids []string
	for _, pos := range []position{{9, 9}, {10, 9}, {10, 9}, {100, 10}} { // as texts, they have another order
		sink := p.write(store, pos)
		p.require("Close", sink.Close(), sink.Close()) // Persist closes it, and so does the library
		ids, kept = append(ids, sink.ID()), slices.Insert(kept, 0, pos)[:min(len(kept)+1, retained)]
		p.expectListed(store, "newest-first", kept...)
	}
	for _, id := range []string{ids[0], "unknown"} {
		_, _, err = store.Open(id)
		p.expect(err != nil, "unknown-id", "opens a snapshot for an ID that it does not have")
	}
	sink := p.write(store, position{200, 10})
	p.expectListed(store, "unfinished", kept...)
	p.require("Cancel", sink.Cancel())
	p.expectListed(store, "unfinished", kept...)
	return kept
}

// checkEmptyLog deletes the whole of an empty log, as RecoverCluster may.
func checkEmptyLog(p partCheck) {
	store := raft.NewInmemStore()
	p.require("DeleteRange", store.DeleteRange(0, 0))
	last, _ := store.LastIndex()
	p.expect(last == 0, "empty-range", "has the last index %d after DeleteRange(0, 0) of an empty log", last)
}

func checkInmemSnapshots(p partCheck) { checkSnapshotStore(p, raft.NewInmemSnapshotStore(), 1) }

func checkFileSnapshots(p partCheck) {
	const base = "not/yet/there"
	open := func(retained int) raft.SnapshotStore {
		store, err := raft.NewFileSnapshotStore(base, retained, io.Discard)
		p.require("NewFileSnapshotStore", err)
		// The effect of fsync cannot be seen, and on a busy disk it would look like an endless loop.
		if field := reflect.ValueOf(store).Elem().FieldByName("noSync"); field.Kind() == reflect.Bool {
			*(*bool)(field.Addr().UnsafePointer()) = true
		}
		return store
	}
	glob := func(pattern string) []string {
		paths, _ := filepath.Glob(pattern)
		return paths
	}
	_, err := raft.NewFileSnapshotStore(base, 0, io.Discard)
	p.expect(err != nil, "retain", "agrees to retain no snapshot")
	files := len(glob("/dev/fd/*"))
	kept := checkSnapshotStore(p, open(2), 2)
	p.expect(len(glob(base+"/*/*")) <= len(kept), "leftovers", "leaves files of no retained snapshot behind")
	p.expect(len(glob("/dev/fd/*")) <= files, "open-files", "leaves files open")
	// An outdated snapshot must not displace newer ones, nor must one that was never closed.
	store := open(2)
	p.require("Close", p.write(store, position{5, 9}).Close())
	p.expectListed(store, "outdated", kept...)
	p.write(store, position{300, 10})
	p.expectListed(open(1), "after-crash", kept[0])
	// Damage each file of the newest snapshot in turn.
	list, _ := store.List()
	for _, path := range glob(base + "/*/" + list[0].ID + "/*") {
		data, _ := os.ReadFile(path)
		writeFile(path, strings.Repeat("?", len(data)))
		if _, reader, err := store.Open(list[0].ID); err == nil {
			found, err := io.ReadAll(reader)
			p.expect(err != nil || string(found) == contentOf(kept[0]), "damaged", "returns the data of a damaged snapshot")
		}
		left, _ := store.List()
		p.expect(len(left) > 0, "beside-damaged", "lists no snapshot because one is damaged")
		writeFile(path, string(data))
	}
}

func writeFile(path, text string) {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		giveUp(err)
	}
}

func checkPeerFiles(p partCheck) {
	for _, file := range []struct {
		read     func(string) (raft.Configuration, error)
		text     string
		expected []raft.Server // nil for an error
	}{
		{raft.ReadPeersJSON, `["a", "b"]`, []raft.Server{{ID: "a", Address: "a"}, {ID: "b", Address: "b"}}},
		{raft.ReadPeersJSON, `["a", "a"]`, nil},
		{raft.ReadPeersJSON, ``, nil},
		{raft.ReadConfigJSON, `[{"id": "1", "address": "a"}, {"id": "2", "address": "b", "non_voter": true}]`, voterAndNonVoter.Servers},
		{raft.ReadConfigJSON, `[{"id": "1", "address": "a", "non_voter": true}]`, nil},
		{raft.ReadConfigJSON, `["a"]`, nil},
	} {
		writeFile("peers.json", file.text)
		found, err := file.read("peers.json")
		isRight := err != nil && file.expected == nil || err == nil && file.expected != nil && slices.Equal(found.Servers, file.expected)
		p.expect(isRight, "read", "with %q is read as %v", file.text, fmt.Sprint(found.Servers, err))
	}
}
