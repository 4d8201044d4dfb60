// Package raftrefprobes records which blocks of a library have run, in a file with a byte for each.
package raftrefprobes

import (
	"os"
	"syscall"
	"unsafe"
)

var hits = mapFile(os.Getenv("RAFT_REF_PROBES"))

// Hit records that a block runs. It writes only once, since processes share the memory.
func Hit(block int) {
	if block < len(hits) && hits[block] == 0 {
		hits[block] = 1
	}
}

func mapFile(path string) []byte {
	if path == "" {
		return nil
	}
	// Package os would start the poller, which could change a run in virtual time.
	file, err := syscall.Open(path, syscall.O_RDWR, 0)
	check(err)
	defer syscall.Close(file)
	var status syscall.Stat_t
	check(syscall.Fstat(file, &status))
	// syscall.Mmap would add to a map, and so change the random numbers of a Raft that maps files.
	address, _, errno := syscall.Syscall6(syscall.SYS_MMAP, 0, uintptr(status.Size),
		syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED, uintptr(file), 0)
	if errno != 0 {
		check(errno)
	}
	return (*(**[1 << 30]byte)(unsafe.Pointer(&address)))[:status.Size]
}

func check(err error) {
	if err != nil {
		panic("cannot map the file of RAFT_REF_PROBES: " + err.Error())
	}
}
