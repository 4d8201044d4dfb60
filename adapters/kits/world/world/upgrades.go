// This file makes rolling upgrades. The servers of such a run start on the adapter of the setting BASE,
// and restart one by one on the new code, with their old files.

package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftref/goroutines/protocol"
	"raftref/goroutines/steering"
)

// isUpgrade is the bit of a seed that asks for such a run.
const isUpgrade = 1 << 54

// absolute returns a command that works in any directory, since each server has its own.
func absolute(command []string) []string {
	if strings.Contains(command[0], "/") {
		command[0], _ = filepath.Abs(command[0])
	}
	return command
}

// commandOf returns the adapter that a server runs now.
func (w *world) commandOf(s *server) []string {
	var base []string
	if text := steering.Setting("BASE"); text != "" && json.Unmarshal([]byte(text), &base) != nil {
		giveUp("the command of the base is no JSON list of texts: %s", text)
	}
	if w.seed&isUpgrade == 0 || s.isUpgraded || len(base) == 0 {
		return w.command
	}
	return absolute(base)
}

// prepareUpgrade is prepareFault for an upgrade.
func (w *world) prepareUpgrade(it *item) (text string, inject func()) {
	s := w.server(it.Servers[0])
	if text = fmt.Sprintf("server %d is killed, and upgraded", s.id); s.isUpgraded || !w.mayRestart() {
		return text, nil
	}
	return text, func() {
		w.noteCondition(upgrade)
		if s.isUpgraded = true; s.isUp() {
			w.noteCondition("restart")
			w.stop(s, kill)
			w.startAfter(s, it.Lasts)
		}
	}
}

// rollUpgrade lets the old code store all kinds of data, and then upgrades some servers. Each version
// gets to lead the other. The remaining servers follow amid the faults of the run.
func (p *planner) rollUpgrade() {
	w := p.w
	work := func() {
		p.serve(p.timeoutsBetween(1, 2), workload{clientGap: 0.15, operatorRate: 1})
		p.awaitCalm()
	}
	work()
	if w.mayTakeSnapshots() {
		p.runLoad(int(p.Pick(16, 48)), 2*w.unit)
	}
	if p.leader.offers(protocol.Call) {
		p.callAny(p.leader)
	}
	// calm is the number of servers that are upgraded before the faults begin.
	rest, calm := slices.Clone(w.servers), 1+p.Intn(len(w.servers))
	for position := range w.servers {
		s := p.anyOf(rest)
		rest = without(rest, s)
		it := item{Kind: upgrade, Servers: ids(s), Lasts: p.timeoutsBetween(0, p.Pick(0.2, 2))}
		if position >= calm {
			w.after(time.Duration(position-calm+1)*2*w.unit, func() { p.stage(it) })
			continue
		}
		p.stage(it)
		// Depose the leader, so that the other version may lead. Durations are in election
		// timeouts.
		if work(); len(rest) > 0 && p.Chance(0.7) {
			p.stage(item{Kind: partition, Servers: ids(p.leader), Lasts: p.timeoutsBetween(1.2, 1.5)})
			work()
		}
	}
}
