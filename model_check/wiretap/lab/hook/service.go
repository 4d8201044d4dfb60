package raftrefhook

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"os"
	"reflect"
)

// What the checkout's own harness does and demands, which has changed over the years.
var (
	hasRestarts   = number("RESTARTS") != 0
	hasSnapshots  = number("SNAPSHOTS") != 0
	asksToInstall = number("ASKS_TO_INSTALL") != 0
	// "gaps": no index may be left out. "exact": with snapshots, none may be repeated either.
	order = setting("ORDER")
)

// A service is the state machines of all servers.
type service struct {
	interval    int // between snapshots; 0 for none
	lastCommand int
	indexOf     map[int]int         // by command
	commands    map[int]interface{} // by index
	highest     []int               // by server: what it has applied in any life
	lastLine    []int               // by server: the line of its last start or apply
}

func (s *service) isExact() bool { return order == "exact" && s.interval > 0 }

// propose offers a new command to each server that is not still busy with one. The caller holds
// mu.
func (c *cluster) propose(count int) {
	for server, own := range c.lives {
		if !c.isUp(server) || own.isStarting {
			continue
		}
		own, first := own, c.lastCommand+1
		own.isStarting = true
		c.lastCommand += count
		go func() {
			for command := first; command < first+count; command++ {
				own.invoke("Start", command)
			}
			locked(func() { own.isStarting = false })
		}()
	}
}

// restore gives a new life the snapshot of its persister.
func (c *cluster) restore(own *life) {
	var snapshot []byte
	if reader, canRead := own.persister.(interface{ ReadSnapshot() []byte }); canRead {
		snapshot = reader.ReadSnapshot()
	}
	index, isSnapshot := indexIn(snapshot)
	locked(func() {
		own.applied, c.lastLine[own.server] = index, lines
		if len(snapshot) > 0 && !isSnapshot && c.isExact() {
			c.fail(own, "snapshot", "has stored a snapshot that its service did not take")
		}
	})
}

// serve reads the apply channel of a life.
func (c *cluster) serve(own *life, applyCh reflect.Value) {
	for {
		value, isOpen := applyCh.Recv()
		if !isOpen {
			return
		}
		value = concrete(value)
		mu.Lock()
		isDown := own.isDown
		if !isDown {
			own.apply(value)
		}
		line := lines
		mu.Unlock()
		switch isSnapshot := field(value, "SnapshotValid"); {
		case isDown:
			continue
		case isTrue(isSnapshot):
			c.install(own, value, line)
		default:
			c.execute(own, value, line)
		}
		locked(func() {
			if !own.isDown {
				c.lastLine[own.server] = line
			}
		})
	}
}

func (c *cluster) execute(own *life, value reflect.Value, line int) {
	indexField := field(value, "CommandIndex", "Index")
	valid := field(value, "CommandValid")
	isOldSnapshot := field(value, "UseSnapshot")
	command := field(value, "Command")
	if !indexField.IsValid() || !command.IsValid() {
		giveUp("ApplyMsg lacks the lab's fields Command and CommandIndex")
	}
	index, isCommand := asInt(indexField), !valid.IsValid() && !isTrue(isOldSnapshot) || isTrue(valid)
	var snapshot []byte
	locked(func() {
		isNext := index == own.applied+1
		if own.isDown || !isCommand && !isNext { // a no-op may be announced as no command
			return
		}
		if c.isExact() && !isNext || order != "" && index > c.highest[own.server]+1 {
			c.fail(own, "order", fmt.Sprintf("applies index %d after index %d", index, own.applied), line)
		}
		if index <= own.applied {
			return
		}
		c.advance(own, index)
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
		own.invoke("Snapshot", index, snapshot)
	}
}

func (c *cluster) install(own *life, value reflect.Value, line int) {
	indexField := field(value, "SnapshotIndex")
	term := field(value, "SnapshotTerm")
	data := field(value, "Snapshot")
	index, snapshot := asInt(indexField), []byte(nil)
	if data.IsValid() {
		snapshot, _ = data.Interface().([]byte)
	}
	if asksToInstall && !isTrue(own.invoke("CondInstallSnapshot", asInt(term), index, snapshot)[0]) {
		return
	}
	inside, isSnapshot := indexIn(snapshot)
	locked(func() {
		if c.isExact() && !own.isDown && (!isSnapshot || inside != index) {
			contents := fmt.Sprintf("has the state at index %d", inside)
			if !isSnapshot {
				contents = fmt.Sprintf("has %d bytes that are no snapshot", len(snapshot))
			}
			c.fail(own, "snapshot", fmt.Sprintf("applies a snapshot for index %d that %s", index, contents), line)
		}
		c.advance(own, index)
	})
}

func (s *service) advance(own *life, index int) {
	own.applied = index
	if index > s.highest[own.server] {
		s.highest[own.server] = index
	}
}

// snapshot has the layout of the lab's, since some solutions look inside.
func (s *service) snapshot(index int) []byte {
	commands := make([]interface{}, index+1)
	for i := range commands {
		commands[i] = s.commands[i]
	}
	return encode(index, commands)
}

func indexIn(snapshot []byte) (index int, isSnapshot bool) {
	err := gob.NewDecoder(bytes.NewReader(snapshot)).Decode(&index)
	return index, err == nil
}

// fail ends the run, as the lab's harness would. The caller holds mu.
func (s *service) fail(own *life, kind, text string, line ...int) {
	places := append([]int{s.lastLine[own.server]}, line...)
	note(kind, fmt.Sprintf("server %d %s\t%d", own.server, text, places))
	os.Exit(1)
}
