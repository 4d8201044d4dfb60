package raft

import "sync"

// A Persister is the disk of a server.
type Persister struct {
	guard        sync.Mutex
	state, image []byte
}

func MakePersister() *Persister { return new(Persister) }

func (disk *Persister) Save(state, image []byte) {
	disk.guard.Lock()
	disk.state, disk.image = state, image
	disk.guard.Unlock()
}

func (disk *Persister) Copy() *Persister {
	disk.guard.Lock()
	defer disk.guard.Unlock()
	return &Persister{state: disk.state, image: disk.image}
}

func (disk *Persister) both() ([]byte, []byte) {
	disk.guard.Lock()
	defer disk.guard.Unlock()
	return disk.state, disk.image
}

func (disk *Persister) ReadRaftState() []byte {
	state, _ := disk.both()
	return state
}

func (disk *Persister) ReadSnapshot() []byte {
	_, image := disk.both()
	return image
}
