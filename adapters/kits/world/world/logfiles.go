// This file collects the evidence by which the disks tell a logger's files from state; see disk/logs.go.
// A run without faults lists the files that no server has synced. If there are any, the checker asks for
// a run in which all servers restart, and takes the files that they still have not used for a logger's.

package main

import (
	"encoding/json"
	"slices"

	"raftref/goroutines/protocol"
	"raftref/goroutines/steering"
)

// logFiles returns the forms of the files that the checker takes for a logger's.
func logFiles() (forms []string) {
	if text := steering.Setting("LOG_FILES"); text != "" {
		if err := json.Unmarshal([]byte(text), &forms); err != nil {
			giveUp("the log files are no JSON list of texts: %v", err)
		}
	}
	return forms
}

// readFilesBack kills the servers after a commit, starts them again, and gives them the time to recover.
func (p *planner) readFilesBack() {
	w := p.w
	if p.settle(); !w.allows(protocol.Restarts) {
		return
	}
	running := w.those((*server).isUp)
	for _, s := range running {
		w.stop(s, kill)
	}
	for _, s := range running {
		w.start(s)
	}
	p.untilAll(w.patience(), running, (*server).isReady)
	p.commitAmong(p.members())
}

// writeOnlyFiles returns the forms of the files that servers have written, and that none has used.
func (w *world) writeOnlyFiles() []string {
	var written, used []string
	for _, s := range w.servers {
		own, ownUsed := s.disk.Uses()
		written, used = append(written, own...), append(used, ownUsed...)
	}
	slices.Sort(written)
	return slices.DeleteFunc(slices.Compact(written), func(form string) bool { return slices.Contains(used, form) })
}
