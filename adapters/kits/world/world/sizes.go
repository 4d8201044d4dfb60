// This file measures how large a run has become. A limit of the Raft that is higher was never crossed,
// so a pass tells these sizes.

package main

// sizes has the greatest values of a run.
type sizes struct {
	Writes int `json:"writes"`
	// Missed is the number of writes in a row during which a member was down or cut off.
	Missed int `json:"missed"`
	// Backlog is the number of clients that have waited at one server at once.
	Backlog int `json:"backlog"`
	// Bytes is the size of a command.
	Bytes int `json:"command_bytes"`

	isCounting bool
}

// measureWrite takes a write that a server has accepted. A refused one has crossed no limit.
func (w *world) measureWrite(s *server, write *item) {
	z := &w.sizes
	z.Writes++
	z.Bytes = max(z.Bytes, write.Size, len(write.Value))
	for _, other := range w.those((*server).isMember) {
		if other.missed++; other.isUp() && !w.isBlocked(s.id, other.id) {
			other.missed = 0
		}
		z.Missed = max(z.Missed, other.missed)
	}
}

// measureBacklog counts the clients that still wait a moment after a call, when those that are refused have left.
func (w *world) measureBacklog() {
	z := &w.sizes
	if z.isCounting {
		return
	}
	z.isCounting = true
	w.after(w.unit/50, func() {
		z.isCounting = false
		for _, s := range w.those((*server).isUp) {
			z.Backlog = max(z.Backlog, w.openCalls(s))
		}
	})
}
