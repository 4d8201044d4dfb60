// This file injects faults into the running cluster: partitions, crashes, frozen processes, reset
// connections and delays. The choice is made elsewhere: schedule.go calls prepareFault for each item
// of the run's schedule, at its time.
//
// The weather is the faults that hold for the whole cluster for a while, such as slow packets or slow
// disks. endFaults begins the last phase of a run, in which the cluster must recover.

package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"raftref/goroutines/network"
	"raftref/goroutines/protocol"
	"raftref/goroutines/scheduler"
	"raftref/goroutines/steering"
)

// deadConnection is the condition of a run with the fault deadConnections.
const deadConnection = "dead connection"

// faults has the faults that are in force.
type faults struct {
	barriers []*item          // the partitions, cuts and holds
	weather  map[string]*item // by kind
	// hasFault is set by the first fault, and hasInjected also by the first call of an operator.
	hasFault, hasInjected bool
	haveEnded             bool
	// aftermath is the time for which the faults may hold up a correct Raft after their end.
	aftermath time.Duration
	// troubledAt is the last time at which a packet was held up.
	troubledAt time.Duration
	// latePackets has the items of that kind which have had no packet yet.
	latePackets []*item
}

// prepareFault returns a fault in words, and the function that injects it. That is nil if the fault
// can have no effect.
func (w *world) prepareFault(it *item) (text string, inject func()) {
	names, lasts := serverNames(it.Servers), rounded(it.Lasts)
	switch it.Kind {
	case partition:
		return fmt.Sprintf("a partition cuts off %s for %v", names, lasts), func() { w.block(it) }
	case cut:
		return fmt.Sprintf("no packet passes %s for %v", cutLinks(it), lasts), func() { w.block(it) }
	case hold:
		return fmt.Sprintf("the packets %s are held up for %v", cutLinks(it), lasts), func() { w.block(it) }
	case reset:
		if it.Servers[0] == it.Servers[1] {
			names = serverNames(it.Servers[:1]) + " and itself"
		}
		return "the connections between " + names + " are reset", func() { w.network.Reset(it.Servers[0], it.Servers[1]) }
	case deadConnections:
		return "the open connections of " + names + " swallow all data from now on", func() { w.swallow(it) }
	case clockJump, clockDrift:
		return w.prepareClockFault(it)
	case upgrade:
		return w.prepareUpgrade(it)
	case kill, power, freeze:
		return w.prepareOutage(it)
	case writeError, syncError, readError:
		return w.prepareError(it)
	case tornRecord, badRecord:
		return w.prepareDamage(it)
	case writeback:
		return "the kernels write all changes so far to their disks", func() {
			for _, s := range w.servers {
				s.disk.WriteBack(s.process())
			}
		}
	case lateSnapshot:
		return fmt.Sprintf("the next snapshot for %s is %v late", names, rounded(it.Latency)), func() { w.awaitedSnapshot = it }
	case latePacket:
		text = fmt.Sprintf("the next packet %s is %v late", cutLinks(it), rounded(it.Latency))
		return text, func() { w.latePackets = append(w.latePackets, it) }
	case delays:
		text = "some packets are late"
	case pauses:
		text = w.thread() + "s pause at random"
		if it.Pauses.Site != 0 {
			text = fmt.Sprintf("a %s of %s may pause at one lock for %v", w.thread(), names, rounded(it.Pauses.Longest))
		} else if it.Pauses.ReportsSites {
			text = "the locks of " + names + " are listed"
		}
	case slowDisk:
		text = fmt.Sprintf("a sync takes about %v", rounded(it.Latency))
	case slowApply:
		text = fmt.Sprintf("applying a command takes up to %v", rounded(it.Latency))
		if len(it.Servers) > 0 {
			text += " at " + names
		}
	default:
		w.refuseItem("an item has the unknown kind %q, perhaps of a newer raft-ref", it.Kind)
	}
	// Only the weather gets here. It ends by itself, unless a later item has replaced it.
	return fmt.Sprintf("for %v, %s", lasts, text), func() {
		w.addHold(it)
		w.setWeather(it.Kind, it)
		w.after(it.Lasts, func() {
			if w.weather[it.Kind] == it {
				w.setWeather(it.Kind, nil)
			}
		})
	}
}

func (w *world) prepareOutage(it *item) (text string, inject func()) {
	s := w.server(it.Servers[0])
	outages := map[string]string{kill: "is killed", power: "loses power", freeze: "stands still for " + rounded(it.Lasts).String()}
	text = fmt.Sprintf("server %d %s", s.id, outages[it.Kind])
	if !s.isUp() {
		return text, nil
	}
	if it.Kind == freeze {
		return text, func() {
			w.addHold(it)
			s.life.process.Suspend(it.Lasts)
		}
	}
	return text, func() {
		w.noteCondition("restart")
		// The writes survive, but the kill may have come between two that belong together.
		if files, _ := s.disk.Unsynced(); it.Kind == kill && len(files) > 0 {
			hasData := false
			err := s.disk.Read(func(name, data string) { hasData = hasData || data != "" && slices.Contains(files, name) })
			// Files without any data have only had their space allocated.
			kind := ifElse(err == nil && !hasData, "allocation", "unsynced")
			named := strings.Join(files[:min(len(files), 2)], " and ")
			noteEvent(meaning{Kind: kind}, object{"server": s.id}, "server %d had not synced its last write to %s", s.id, named)
		}
		w.stop(s, it.Kind)
		w.startAfter(s, it.Lasts)
	}
}

// keepAliveTime is the time after which Go's default keep-alive ends an idle connection that is dead.
const keepAliveTime = 150 * time.Second

func (w *world) swallow(it *item) {
	if !w.conditions[deadConnection] {
		w.aftermath += keepAliveTime
	}
	w.noteCondition(deadConnection)
	for _, id := range it.Servers {
		w.network.Swallow(id)
	}
}

// startAfter starts a server after a while, unless it has been started meanwhile.
func (w *world) startAfter(s *server, downtime time.Duration) {
	lives := s.lives
	w.after(downtime, func() {
		if s.lives == lives {
			w.start(s)
		}
	})
}

// cutLinks returns the links of a cut in words.
func cutLinks(it *item) string {
	if it.IsMutual {
		return "between " + serverNames(it.Servers[:1]) + " and " + serverNames(it.Servers[1:])
	}
	return "from " + serverNames(it.Servers[:1]) + " to " + serverNames(it.Servers[1:])
}

func (w *world) block(it *item) {
	w.barriers = append(w.barriers, it)
	w.network.Changed()
	w.after(it.Lasts, func() { w.unblock(it) })
}

func (w *world) unblock(it *item) {
	index := slices.Index(w.barriers, it)
	if index < 0 {
		return
	}
	w.barriers, w.troubledAt = slices.Delete(w.barriers, index, index+1), max(w.troubledAt, now())
	if it.Kind == partition {
		noteEvent(meaning{Kind: "fault-ends"}, object{}, "the partition of %s ends", serverNames(it.Servers))
	} else {
		noteEvent(meaning{Kind: "fault-ends"}, object{}, "packets pass again %s", cutLinks(it))
	}
	w.network.Changed()
	w.planner.afterReturn(it.Servers)
}

// shorten ends a barrier or a freeze a nanosecond from now, as if the item had been that short. It needs
// holdNotes. That holds back the item's record, which gets the new length.
func (w *world) shorten(it *item) {
	isFreeze := it.Kind == freeze && !it.IsSkipped
	if now()+1 >= it.At+it.Lasts || !isFreeze && !slices.Contains(w.barriers, it) {
		return
	}
	it.Lasts = now() + 1 - it.At
	it.Text, _ = w.prepareFault(it)
	if !isFreeze {
		w.after(1, w.unblockDue)
	} else if process := w.server(it.Servers[0]).process(); process != nil {
		process.Resume()
		process.Suspend(1)
	}
}

// unblockDue ends the barriers whose time is over in the order of their beginnings, as a replay does.
func (w *world) unblockDue() {
	for _, it := range slices.Clone(w.barriers) {
		if it.At+it.Lasts == now() {
			w.unblock(it)
		}
	}
}

// blocks reports whether a barrier stops the packets from one server to another.
func (it *item) blocks(from, to int) bool {
	if it.Kind == partition {
		return slices.Contains(it.Servers, from) != slices.Contains(it.Servers, to)
	}
	return from == it.Servers[0] && slices.Contains(it.Servers[1:], to) ||
		it.IsMutual && to == it.Servers[0] && slices.Contains(it.Servers[1:], from)
}

func (w *world) isBlocked(from, to int) bool {
	return slices.ContainsFunc(w.barriers, func(it *item) bool { return it.blocks(from, to) })
}

func (w *world) isHeld(from, to int) bool {
	return slices.ContainsFunc(w.barriers, func(it *item) bool { return it.Kind == hold && it.blocks(from, to) })
}

// delay draws the travel time of a packet.
func (w *world) delay(packet network.Packet, random *rand.Rand) time.Duration {
	// Each packet passes here, so this is also where the world observes the traffic.
	w.planner.seePacket(packet)
	w.countPacket(packet)
	w.markLine()
	if to := w.server(packet.To); to.isUp() && packet.From != packet.To {
		to.life.hasPackets = true
	}
	var rates steering.MessageFaults
	if it := w.weather[delays]; it != nil {
		rates = *it.Delays
	}
	late := ifElse(packet.IsReply, rates.LateReply, rates.LateRequest)
	// usualRoundTrip is the mean without faults. A packet that takes over twice that counts as held
	// up.
	travel := w.scaled(diceOf(random).TravelTime(max(w.unit, usualUnit), packet.IsVote, late, rates.LateVote)) + w.snapshotDelay
	if index := slices.IndexFunc(w.latePackets, func(it *item) bool { return it.blocks(packet.From, packet.To) }); index >= 0 {
		travel += w.latePackets[index].Latency
		w.latePackets = slices.Delete(w.latePackets, index, index+1)
	}
	if w.snapshotDelay = 0; travel > 2*w.scaled(usualRoundTrip) {
		w.troubledAt = max(w.troubledAt, now()+travel)
	}
	return travel
}

// usualUnit is the shortest election timeout that is much longer than a round trip without faults.
const usualUnit = 200 * time.Millisecond

// scaled shortens a delay of the network if the election timeout is less than usualUnit.
func (w *world) scaled(delay time.Duration) time.Duration {
	return time.Duration(float64(delay) * min(1, float64(w.unit)/float64(usualUnit)))
}

func (w *world) setWeather(kind string, it *item) {
	w.weather[kind] = it
	for _, s := range w.those((*server).isUp) {
		w.applyWeather(kind, s)
	}
}

func (w *world) applyWeather(kind string, s *server) {
	var latency time.Duration
	if it := w.weather[kind]; it != nil && (len(it.Servers) == 0 || slices.Contains(it.Servers, s.id)) {
		latency = it.Latency
	}
	switch kind {
	case pauses:
		s.life.process.SetPauses(w.pauses(s))
	case slowDisk:
		s.disk.SetSync(s.life.process, latency)
	case slowApply:
		send(s.life.process, protocol.Request{Kind: protocol.SlowApply, Timeout: latency})
	}
}

// pauses returns how a server's goroutines are scheduled now. Their order is random even without a fault.
func (w *world) pauses(s *server) scheduler.Pauses {
	if it := w.weather[pauses]; it != nil && (len(it.Servers) == 0 || slices.Contains(it.Servers, s.id)) {
		return *it.Pauses
	}
	return scheduler.Pauses{Shuffle: 0.2}
}

// endFaults ends all faults but the lasting ones.
func (w *world) endFaults() {
	note("faults_end", object{"at": now()})
	w.planner, w.haveEnded = nil, true
	w.awaitedSnapshot, w.latePackets = nil, nil
	w.heal()
}

// heal ends the faults in force and restarts the servers. Lasting faults, which take a minority
// away to see whether the rest can do without it, stay (majority.go).
func (w *world) heal() {
	if len(w.barriers) > 0 {
		w.troubledAt = max(w.troubledAt, now())
	}
	w.barriers = slices.DeleteFunc(w.barriers, func(it *item) bool { return !slices.Contains(w.lasting, it) })
	for _, kind := range []string{delays, pauses, slowDisk, slowApply} {
		if it := w.weather[kind]; it != nil && !slices.Contains(w.lasting, it) {
			w.setWeather(kind, nil)
		}
	}
	for _, s := range w.servers {
		w.repair(s)
		if s.exits = 0; w.storesState() { // it has ended before any server had stored something
			s.lastExit = nil
		}
		w.start(s)
	}
	w.network.Heal()
}

// lateSnapshots has the state of the fault that delays a snapshot.
type lateSnapshots struct {
	// awaitedSnapshot is the item that waits for a snapshot, and snapshotDelay is for the packet that
	// is about to leave with that snapshot.
	awaitedSnapshot *item
	snapshotDelay   time.Duration
}

// seeSnapshot takes a snapshot that leaves for a server.
func (w *world) seeSnapshot(to *server) {
	it := w.awaitedSnapshot
	if it == nil || it.Servers[0] != to.id || !to.isReady() {
		return
	}
	w.awaitedSnapshot, w.snapshotDelay = nil, it.Latency
	life, commit, applied := to.life, to.life.commit, to.life.applications
	// Just before the snapshot arrives: if its receiver has got further meanwhile, it is outdated.
	w.after(it.Latency-1, func() {
		if to.life == life && (life.commit > commit || life.applications > applied) {
			w.reach(lateSnapshotScene)
		}
	})
}
