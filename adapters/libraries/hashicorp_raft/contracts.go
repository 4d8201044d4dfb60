// This file tests the parts of hashicorp/raft that need no cluster against its documentation: the
// validation of settings and configurations, and the stores that the library keeps in memory.
//
// The tests follow some runs of the simulated cluster (main.go). They borrow a life, one of its
// servers, only to report through breaks or breaksAlways, which tell the checker raft-ref of a
// broken promise.

package main

import (
	"fmt"
	"io"
	"reflect"
	"time"

	"github.com/hashicorp/raft"
)

// checkContracts makes all checks of this file, and reports in the name of this server. The caller
// holds mu.
func (node *life) checkContracts() {
	clear(node.recent) // its events explain nothing here
	if _, index := node.disk.members(); node.isUp(node.server) && node.delayed == 0 {
		if found := node.raft.GetConfiguration().Index(); found == 0 && index > 0 {
			node.breaksAlways(configurationIndex, "zero", "reports the configuration of index %d with index 0", index)
		} else if found != index {
			node.breaks(configurationIndex, "other", "reports the configuration of index %d with index %d", index, found)
		}
	}
	node.checkValidation()
	node.checkLogStore("InmemStore")
	node.checkLogStore("LogCache")
	node.checkOtherStores()
	node.checkExistingState()
}

// checkExistingState checks that a term, an entry and a snapshot each count as state by themselves.
func (node *life) checkExistingState() {
	_, link := raft.NewInmemTransport("a")
	for _, kind := range []string{"a term", "an entry", "a snapshot"} {
		store := raft.NewInmemStore()
		snapshots := raft.NewInmemSnapshotStore()
		if kind == "a term" {
			_ = store.SetUint64([]byte(termKey), 1)
		} else if kind == "an entry" {
			_ = store.StoreLog(&raft.Log{Index: 1, Term: 1})
		} else if sink, err := snapshots.Create(raft.SnapshotVersionMax, 1, 1, raft.Configuration{}, 1, link); err == nil {
			_ = sink.Close()
		}
		if hasState, _ := raft.HasExistingState(store, store, snapshots); !hasState {
			node.breaksAlways(storedState, "HasExistingState", "gets false from HasExistingState for stores with %v", kind)
		}
	}
}

// An idleMachine is a state machine that is never called.
type idleMachine struct{ raft.FSM }

// checkValidation passes invalid settings and configurations to the calls that take them.
func (node *life) checkValidation() {
	store := raft.NewInmemStore()
	snapshots := raft.NewInmemSnapshotStore()
	_, link := raft.NewInmemTransport("a")
	configWith := func(field string, value any) *raft.Config {
		config := raft.DefaultConfig()
		config.LocalID = "1"
		config.LogOutput = io.Discard
		target := option{field: field}.in(config)
		target.Set(reflect.ValueOf(value).Convert(target.Type()))
		return config
	}
	self := raft.Server{ID: "1", Address: "a"}
	of := func(servers ...raft.Server) raft.Configuration { return raft.Configuration{Servers: servers} }
	bootstrap := func(config *raft.Config, members raft.Configuration) error {
		return raft.BootstrapCluster(config, store, store, snapshots, link, members)
	}
	force := func(config *raft.Config, members raft.Configuration) error {
		return raft.RecoverCluster(config, idleMachine{}, store, store, snapshots, link, members)
	}
	load := func(config *raft.Config) error {
		_, err := raft.GetConfiguration(config, idleMachine{}, store, store, snapshots, link)
		return err
	}
	for _, invalid := range []struct {
		field string
		value any
	}{
		{"ProtocolVersion", 0}, {"ProtocolVersion", raft.ProtocolVersionMax + 1}, {"LocalID", ""},
		{"HeartbeatTimeout", 0}, {"ElectionTimeout", 0}, {"ElectionTimeout", 10 * time.Millisecond},
		{"CommitTimeout", 0}, {"MaxAppendEntries", 0}, {"MaxAppendEntries", 1 << 30}, {"SnapshotInterval", 0},
		{"LeaderLeaseTimeout", 0}, {"LeaderLeaseTimeout", time.Hour},
	} {
		config := configWith(invalid.field, invalid.value)
		if raft.ValidateConfig(config) == nil || load(config) == nil || force(config, of(self)) == nil || bootstrap(config, of(self)) == nil {
			node.breaksAlways(validatesConfig, invalid.field, "accepts "+invalid.field+" = %v", invalid.value)
			return
		}
	}
	refuses := func(call, what string, err error) {
		if err == nil {
			node.breaksAlways(invalidRequests, call, "accepts "+call+" with %v", what)
		}
	}
	valid := configWith("LogLevel", "ERROR")
	refuses("NewRaft", "protocol version 2 and an ID that is not its address", load(configWith("ProtocolVersion", 2)))
	if (option{field: "RestoreCommittedLogs"}).in(valid).IsValid() {
		refuses("NewRaft", "RestoreCommittedLogs and a plain store", load(configWith("RestoreCommittedLogs", true)))
	}
	refuses("RecoverCluster", "empty stores", force(valid, of(self)))
	for _, members := range []raft.Configuration{
		of(), of(raft.Server{ID: "1", Address: "a", Suffrage: raft.Nonvoter}), of(self, raft.Server{ID: "2"}),
		of(self, raft.Server{Address: "b"}), of(self, raft.Server{ID: "1", Address: "b"}), of(self, raft.Server{ID: "2", Address: "a"}),
	} {
		refuses("BootstrapCluster", fmt.Sprint(members), bootstrap(valid, members))
	}
	if err := bootstrap(valid, of(self)); err != nil {
		node.breaksAlways(validatesConfig, "valid", "refuses to bootstrap with the default settings: %v", err)
	}
	refuses("BootstrapCluster", "stores that have state", bootstrap(valid, of(self)))
	refuses("RecoverCluster", "no voter", force(valid, of()))
	_, err := raft.NewLogCache(0, store)
	refuses("NewLogCache", "the capacity 0", err)
}

// A failingStore refuses some writes.
type failingStore struct{ raft.LogStore }

func (s failingStore) StoreLogs(logs []*raft.Log) error {
	if chance(0.2) {
		return errDisk
	}
	return s.LogStore.StoreLogs(logs)
}

// checkLogStore compares a log store with the simulated disk, under random appends, truncations and
// compactions.
func (node *life) checkLogStore(name string) {
	var store raft.LogStore = raft.NewInmemStore()
	if name == "LogCache" {
		store, _ = raft.NewLogCache(4, failingStore{store})
	}
	model := newDisk()
	for term := uint64(1); term < 40; term++ {
		if log := (&raft.Log{Index: model.last + 1, Term: term}); model.last == 0 || chance(0.7) {
			if store.StoreLog(log) == nil {
				model.store(log)
			}
		} else {
			// Delete a prefix, as a compaction does, or a suffix, as a truncation does.
			first, last := model.first, model.first+uint64(random.Intn(len(model.log)))
			if chance(0.5) {
				first = last
				last = model.last
			}
			if store.DeleteRange(first, last) == nil {
				model.delete(first, last)
			}
		}
		first, _ := store.FirstIndex()
		if last, _ := store.LastIndex(); first != model.first || last != model.last {
			node.breaksAlways(ownStores, name, "gets the indexes %d to %d from "+name+", instead of %d to %d", first, last, model.first, model.last)
		}
		for index := range model.last + 3 {
			var log raft.Log
			if err := store.GetLog(index, &log); log.Term != model.termAt(index) || (err == raft.ErrLogNotFound) != (log.Term == 0) {
				node.breaksAlways(ownStores, name, "gets term %d at index %d from "+name+", instead of term %d", log.Term, index, model.termAt(index))
			}
		}
	}
}

// checkOtherStores reads back what it writes to the in-memory stable store and snapshot store.
func (node *life) checkOtherStores() {
	stable := raft.NewInmemStore()
	snapshots := raft.NewInmemSnapshotStore()
	key := []byte("key")
	_, link := raft.NewInmemTransport("a")
	for index := uint64(1); index < 3; index++ {
		data := fmt.Sprint("value ", index)
		_, _ = stable.Set(key, []byte(data)), stable.SetUint64(key, index)
		text, _ := stable.Get(key)
		if number, _ := stable.GetUint64(key); string(text) != data || number != index {
			node.breaksAlways(ownStores, "InmemStore", "gets %q and %d from InmemStore, instead of %q and %d", text, number, data, index)
		}
		if sink, err := snapshots.Create(raft.SnapshotVersionMax, index, 1, raft.Configuration{}, 1, link); err == nil {
			_, _ = io.WriteString(sink, data)
			_ = sink.Close()
		}
		for range 2 {
			var found []byte
			if list, _ := snapshots.List(); len(list) > 0 {
				if meta, reader, err := snapshots.Open(list[0].ID); err == nil && meta.Index == index && meta.Size == int64(len(data)) {
					found, _ = io.ReadAll(reader)
				}
			}
			if string(found) != data {
				node.breaksAlways(ownStores, "InmemSnapshotStore", "gets %q from InmemSnapshotStore, instead of %q", found, data)
			}
		}
	}
}
