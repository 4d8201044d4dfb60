// This file is the application above each server of a student's solution of the MIT 6.5840 Raft
// lab, in the runs in which raft-ref replaces the lab's tester (steer.go). It proposes commands,
// reads the apply channel, takes snapshots, and checks the order of applied entries.
//
// A life is a server from one start to the next crash, and mu is the global lock of the run.

package raftrefhook

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"os"
	"reflect"
)

// These settings say what the solution's own tester does and demands, which has changed over the
// years.
var (
	hasRestarts   = number("RESTARTS") != 0
	hasSnapshots  = number("SNAPSHOTS") != 0
	asksToInstall = number("ASKS_TO_INSTALL") != 0 // whether it calls CondInstallSnapshot
	// order is the rule for applied indexes. With "gaps", none may be left out. With "exact", none
	// may be repeated either in a run with snapshots.
	order = setting("ORDER")
)

// A service holds the state machines of all servers. Commands are consecutive integers.
type service struct {
	interval    int // the entries between snapshots; 0 for no snapshots
	lastCommand int
	indexOf     map[int]int         // by command
	commands    map[int]interface{} // by index
	highest     []int               // by server: the highest index that it has applied in any life
	lastLine    []int               // by server: the line of its last start or apply in the recording
}

// isExact reports whether each applied index must directly follow the last.
func (s *service) isExact() bool { return order == "exact" && s.interval > 0 }

// propose calls Start with count new commands at each server whose earlier calls have returned. The
// caller holds mu.
func (c *cluster) propose(count int) {
	for server, node := range c.lives {
		if !c.isUp(server) || node.isStarting {
			continue
		}
		node := node
		first := c.lastCommand + 1
		node.isStarting = true
		c.lastCommand += count
		go func() {
			for command := first; command < first+count; command++ {
				node.invoke("Start", command)
			}
			locked(func() { node.isStarting = false })
		}()
	}
}

// restore sets the applied index of a new life from the snapshot in its persister.
func (c *cluster) restore(node *life) {
	var snapshot []byte
	if reader, canRead := node.persister.(interface{ ReadSnapshot() []byte }); canRead {
		snapshot = reader.ReadSnapshot()
	}
	index, isSnapshot := indexIn(snapshot)
	locked(func() {
		node.applied, c.lastLine[node.server] = index, lines
		if len(snapshot) > 0 && !isSnapshot && c.isExact() {
			c.fail(node, "snapshot", "has stored a snapshot that its service did not take")
		}
	})
}

// serve records and handles each message on the apply channel of a life.
func (c *cluster) serve(node *life, applyCh reflect.Value) {
	for {
		value, isOpen := applyCh.Recv()
		if !isOpen {
			return
		}
		value = concrete(value)
		mu.Lock()
		isDown := node.isDown
		if !isDown {
			node.apply(value)
		}
		line := lines
		mu.Unlock()
		switch isSnapshot := field(value, "SnapshotValid"); {
		case isDown:
			continue
		case isTrue(isSnapshot):
			c.install(node, value, line)
		default:
			c.execute(node, value, line)
		}
		locked(func() {
			if !node.isDown {
				c.lastLine[node.server] = line
			}
		})
	}
}

// execute handles an ApplyMsg with an entry: it checks the index, and takes a snapshot if that is
// due.
func (c *cluster) execute(node *life, value reflect.Value, line int) {
	indexField := field(value, "CommandIndex", "Index")
	valid := field(value, "CommandValid")
	isOldSnapshot := field(value, "UseSnapshot")
	command := field(value, "Command")
	if !indexField.IsValid() || !command.IsValid() {
		giveUp("ApplyMsg lacks the lab's fields Command and CommandIndex")
	}
	index := asInt(indexField)
	// Old labs have no CommandValid. There, all but a snapshot is a command.
	isCommand := !valid.IsValid() && !isTrue(isOldSnapshot) || isTrue(valid)
	var snapshot []byte
	locked(func() {
		isNext := index == node.applied+1
		if node.isDown || !isCommand && !isNext { // a no-op may be announced as no command
			return
		}
		if c.isExact() && !isNext || c.skips(node, index) {
			c.fail(node, "order", fmt.Sprintf("applies index %d after index %d", index, node.applied), line)
		}
		if index <= node.applied {
			return
		}
		c.advance(node, index)
		if !isCommand {
			return
		}
		if number, isOurs := command.Interface().(int); isOurs {
			c.commands[index], c.indexOf[number] = number, index
		}
		if c.interval > 0 && (index+1)%c.interval == 0 {
			snapshot = c.snapshot(index)
		}
	})
	if snapshot != nil {
		node.invoke("Snapshot", index, snapshot)
	}
}

// skips says whether a server leaves out an index that it must apply. If its tester allows gaps, as
// for no-ops, it must still apply each command that another server has. The caller holds mu.
func (s *service) skips(node *life, index int) bool {
	for left := s.highest[node.server] + 1; left < index; left++ {
		if order != "" || s.interval == 0 && s.commands[left] != nil {
			return true
		}
	}
	return false
}

// install handles an ApplyMsg with a snapshot, and checks that its content matches its index.
func (c *cluster) install(node *life, value reflect.Value, line int) {
	indexField := field(value, "SnapshotIndex")
	term := field(value, "SnapshotTerm")
	data := field(value, "Snapshot")
	index := asInt(indexField)
	snapshot := []byte(nil)
	if data.IsValid() {
		snapshot, _ = data.Interface().([]byte)
	}
	if asksToInstall && !isTrue(node.invoke("CondInstallSnapshot", asInt(term), index, snapshot)[0]) {
		return
	}
	inside, isSnapshot := indexIn(snapshot)
	locked(func() {
		if c.isExact() && !node.isDown && (!isSnapshot || inside != index) {
			contents := fmt.Sprintf("has the state at index %d", inside)
			if !isSnapshot {
				contents = fmt.Sprintf("has %d bytes that are no snapshot", len(snapshot))
			}
			c.fail(node, "snapshot", fmt.Sprintf("applies a snapshot for index %d that %s", index, contents), line)
		}
		c.advance(node, index)
	})
}

func (s *service) advance(node *life, index int) {
	node.applied = index
	if index > s.highest[node.server] {
		s.highest[node.server] = index
	}
}

// snapshot returns the encoded state up to index. It has the layout of the lab's snapshots, since
// some solutions look inside.
func (s *service) snapshot(index int) []byte {
	commands := make([]interface{}, index+1)
	for i := range commands {
		commands[i] = s.commands[i]
	}
	return encode(index, commands)
}

// indexIn returns the index at which a snapshot was taken, and whether the bytes are a snapshot.
func indexIn(snapshot []byte) (index int, isSnapshot bool) {
	err := gob.NewDecoder(bytes.NewReader(snapshot)).Decode(&index)
	return index, err == nil
}

// fail reports a violation with its lines in the recording, and ends the run, as the lab's tester
// would. The caller holds mu.
func (s *service) fail(node *life, kind, text string, line ...int) {
	places := append([]int{s.lastLine[node.server]}, line...)
	note(kind, fmt.Sprintf("server %d %s\t%d", node.server, text, places))
	os.Exit(1)
}
