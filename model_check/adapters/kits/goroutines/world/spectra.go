package main

import (
	"bytes"
	"os"
	"syscall"

	"raftref/goroutines/steering"
)

// spectra has a byte for each block of the Raft's code, which a server sets when it executes the block.
type spectra struct{ hits, none []byte }

// openSpectra maps the file of the probes. It returns nil unless raft-ref wants spectra.
func openSpectra() *spectra {
	path := os.Getenv("RAFT_REF_PROBES")
	if steering.Number("SPECTRA") == 0 || path == "" {
		return nil
	}
	hits, err := mapFile(path)
	if err != nil {
		giveUp("cannot map the file of the probes: %v", err)
	}
	return &spectra{hits, make([]byte, len(hits))}
}

func mapFile(path string) ([]byte, error) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil || info.Size() == 0 {
		return nil, err
	}
	return syscall.Mmap(int(file.Fd()), 0, int(info.Size()), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
}

// noteStep notes the blocks that a server has executed since the last call.
func (s *spectra) noteStep(id int) {
	if s == nil || bytes.Equal(s.hits, s.none) {
		return
	}
	var blocks []int
	for block, hit := range s.hits {
		if hit != 0 {
			blocks = append(blocks, block)
		}
	}
	clear(s.hits)
	note("spectrum", object{"server": id, "blocks": blocks})
}
