package raft

import (
	"bytes"
	"encoding/gob"
	"log"
	"sync"
	"testing"
	"time"

	"course/labrpc"
)

// A bench is three servers for a test.
type bench struct {
	sync.Mutex
	t           *testing.T
	rafts       [3]*Raft
	disks       [3]*Persister
	services    [3]*labrpc.Service
	isCutOff    [3]bool
	lastApplied [3]int
	indexOf     map[interface{}]int
}

func newBench(t *testing.T) *bench {
	b := &bench{t: t, indexOf: map[interface{}]int{}}
	for server := range b.rafts {
		b.disks[server] = MakePersister()
		b.boot(server)
	}
	return b
}

// boot starts a server. If it runs, it crashes first.
func (b *bench) boot(server int) {
	b.Lock()
	defer b.Unlock()
	disk := b.disks[server].Copy()
	if old := b.rafts[server]; old != nil {
		go old.Kill()
	}
	var ends []*labrpc.ClientEnd
	for peer := range b.rafts {
		peer := peer
		ends = append(ends, &labrpc.ClientEnd{Route: func() *labrpc.Service {
			b.Lock()
			defer b.Unlock()
			if b.disks[server] != disk || b.isCutOff[server] || b.isCutOff[peer] {
				return nil
			}
			return b.services[peer]
		}})
	}
	b.lastApplied[server] = 0
	gob.NewDecoder(bytes.NewReader(disk.ReadSnapshot())).Decode(&b.lastApplied[server])
	applyCh := make(chan ApplyMsg)
	raft := Make(ends, server, disk, applyCh)
	b.rafts[server], b.disks[server], b.services[server] = raft, disk, labrpc.MakeService(raft)
	go func() {
		for each := range applyCh {
			if image := b.take(server, raft, each); image != nil {
				raft.Snapshot(each.CommandIndex, image)
			}
		}
	}()
}

// take returns a snapshot, if one is due.
func (b *bench) take(server int, raft *Raft, applied ApplyMsg) []byte {
	b.Lock()
	defer b.Unlock()
	var image bytes.Buffer
	switch {
	case b.rafts[server] != raft:
	case applied.SnapshotValid:
		b.lastApplied[server] = applied.SnapshotIndex
	case applied.CommandIndex != b.lastApplied[server]+1:
		log.Fatalf("index %d reaches server %d out of order", applied.CommandIndex, server)
	default:
		b.lastApplied[server], b.indexOf[applied.Command] = applied.CommandIndex, applied.CommandIndex
		if applied.CommandIndex%10 == 0 {
			gob.NewEncoder(&image).Encode(applied.CommandIndex)
		}
	}
	return image.Bytes()
}

func (b *bench) cutOff(server int, isCutOff bool) {
	b.Lock()
	defer b.Unlock()
	b.isCutOff[server] = isCutOff
}

func (b *bench) offer(command int) {
	for _, raft := range b.rafts {
		raft.Start(command)
	}
}

// agree offers a command until all servers that are connected have applied it.
func (b *bench) agree(command int) {
	b.t.Helper()
	for try := 0; try < 50; try++ {
		b.offer(command)
		time.Sleep(200 * time.Millisecond)
		b.Lock()
		index, isAgreed := b.indexOf[command]
		for server, applied := range b.lastApplied {
			isAgreed = isAgreed && (b.isCutOff[server] || applied >= index)
		}
		b.Unlock()
		if isAgreed {
			return
		}
	}
	b.t.Fatalf("no agreement on %d", command)
}
