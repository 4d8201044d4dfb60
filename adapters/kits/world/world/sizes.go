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
}

// measure takes a call that a server has just been given.
func (w *world) measure(s *server, call *item) {
	if call.Value == "" {
		return
	}
	z := &w.sizes
	z.Writes++
	z.Backlog = max(z.Backlog, w.openCalls(s))
	z.Bytes = max(z.Bytes, call.Size, len(call.Value))
	for _, other := range w.those((*server).isMember) {
		if other.missed++; other.isUp() && !w.isBlocked(s.id, other.id) {
			other.missed = 0
		}
		z.Missed = max(z.Missed, other.missed)
	}
}
