// This file records which blocks of the Raft's source each step of a server has executed. raft-ref
// compares these sets, the program spectra, between failing and passing runs, to point at the faulty
// lines (spectrum-based fault localization). It has compiled a probe into each block for that.

package main

import (
	"bytes"
	"os"
	"strings"
	"syscall"

	"raftref/goroutines/disk"
	"raftref/goroutines/steering"
)

// spectra has a byte for each block of the Raft's code, which a server sets when it executes the block.
type spectra struct {
	// none is all zeros, for a quick comparison.
	hits, none []byte
	// keepsLast is set during a long wait, of which only the last steps are noted. They are in last.
	keepsLast bool
	last      []step
}

const lastSteps = 500

// A step is a server's work until it is idle again.
type step struct {
	At     float64 `json:"t"`
	Server int     `json:"server"`
	Blocks []int   `json:"blocks"`
}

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
	return &spectra{hits: hits, none: make([]byte, len(hits))}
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
	s.last = append(s.last[max(0, len(s.last)-lastSteps+1):], step{milliseconds(now()), id, blocks})
	if !s.keepsLast {
		s.flush()
	}
}

// flush notes the steps that are held back.
func (s *spectra) flush() {
	if s == nil {
		return
	}
	for _, step := range s.last {
		steering.Note("spectrum", asJSON(step))
	}
	s.last = nil
}

// Calls on files also help to find the faulty lines, so each that package disk reports is noted
// with its stack. The report has four parts between null bytes.
func init() {
	disk.OnCall = func(server string, report []byte) {
		parts := strings.SplitN(string(report), "\x00", 4)
		note("file_call", object{"server": server, "kind": parts[0], "file": parts[1], "detail": parts[2], "stack": parts[3]})
	}
}
