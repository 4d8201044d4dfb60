// Variants of the template. The arguments name the calls of Flush, in order, and other mistakes.

package main

import (
	"math/rand"
	"os"
	"slices"

	"raftref/kit"
)

type host = kit.Host[Message, Entry]

func has(word string) bool { return slices.Contains(os.Args, word) }

func main() {
	switch {
	case has("designs"):
		runDesign()
	case has("disks"):
		runOnDisk()
	case has("removals"):
		runWith(func(v variant) *removable { return &removable{v} })
	case has("empty"):
		runWith(func(v variant) *joint { return &joint{v} })
	case has("clocked"):
		runWith(func(v variant) *clocked { return &clocked{variant: v} })
	case has("restore-now"):
		runWith(func(v variant) *compacting { return &compacting{v} })
	case has("wrong-signature"):
		runWith(func(v variant) *nearReader { return &nearReader{v} })
	case has("no-pointer"):
		runWith(func(v variant) variant { return v })
	default:
		runWith(func(v variant) *variant { return &v })
	}
}

func runWith[N kit.Node[Message]](wrap func(variant) N) {
	library := kit.Library[N, Message, Entry]{Name: "variant", DescribeMessage: describeMessage}
	library.Start = func(h *host) N {
		v := variant{node: start(h)}
		if has("random-field") {
			v.deadline = rand.Int()
		}
		if has("resume") {
			h.Resume(h.Disk().LastIndex())
		}
		if last, _ := h.Disk().Data.(uint64); last > h.Disk().LastIndex() {
			panic("the stored index is beyond the log")
		}
		return wrap(v)
	}
	library.Features = func(s kit.Settings) kit.Features {
		f := features(s)
		f.OwnAnswers = false
		f.MembersOnApply, f.StopsWhenRemoved, f.Sticky = true, true, has("unequal-features") && s.ID == 2
		f.AppliesAtOnce, f.FollowerReads = has("at-once"), has("read-last")
		f.EmptyCommands, f.EmptyChanges = has("empty"), has("empty")
		return f
	}
	library.DescribeEntry = func(e Entry, before kit.Members) kit.Entry {
		if string(e.Command) == removal {
			return kit.Entry{Index: e.Index, Term: e.Term, Members: kit.Members{Voters: []uint64{2}}}
		}
		return describeEntry(e, before)
	}
	if has("never-resets") || has("always-resets") {
		elapsed := 0
		library.SwapElapsed = func(_ N, next int) (old int) {
			if old = elapsed; has("never-resets") {
				elapsed = next
			}
			return old
		}
	}
	if has("clocked") {
		library.SwapElapsed = func(n N, next int) (old int) {
			c := any(n).(*clocked)
			old, c.elapsed = c.elapsed, next
			return old
		}
	}
	library.DrawTimeout = func(s kit.Settings) int {
		if has("fixed-timeout") {
			return 10
		}
		return 10 + int(s.ID)
	}
	if has("ignored") {
		library.Ignore = []string{"variant.deadline"}
	}
	kit.Run(library)
}

type variant struct {
	*node
	deadline int
}

func (v variant) Done(committed any) { v.host.Apply(committed.([]Entry)...) }

func (v variant) Flush() bool {
	if has("first-panic") {
		panic("cannot bootstrap")
	}
	ready, hasWork := v.raft.TakeReady()
	if hasWork {
		for _, call := range os.Args[1:] {
			v.perform(call, &ready)
		}
	}
	return hasWork || has("restless") && v.raft.Term > 0
}

func (v variant) perform(call string, ready *Ready) {
	switch h := v.host; call {
	case "state":
		h.SaveState(ready.Term, ready.Vote, 0)
	case "last-index":
		if len(ready.Entries) > 0 {
			h.SaveData(ready.Entries[len(ready.Entries)-1].Index)
		}
	case "term":
		if ready.Term != h.Disk().Term {
			h.SaveState(ready.Term, 0, 0)
		}
	case "vote":
		h.SaveState(h.Disk().Term, ready.Vote, 0)
	case "atomic-vote-state":
		h.Atomically(func() { v.perform("vote", ready); v.perform("state", ready) })
	case "entries":
		h.SaveEntries(ready.Entries...)
	case "overwrite-then-truncate": // as a store of keys does
		for _, entry := range ready.Entries {
			log := h.Disk().Log()
			kept := append([]Entry{entry}, log[min(int(entry.Index), len(log)):]...)
			h.Atomically(func() { h.SaveEntries(kept...) })
			h.Sync()
		}
		if count := len(ready.Entries); count > 0 && ready.Entries[count-1].Index < h.Disk().LastIndex() {
			h.Truncate(ready.Entries[count-1].Index)
		}
	case "rewrite-log":
		if len(ready.Entries) > 0 {
			kept := h.Disk().Entries(1, ready.Entries[0].Index)
			h.Truncate(0)
			h.SaveEntries(kept...)
		}
	case "sync":
		h.Sync()
	case "send", "leader-sends", "follower-sends":
		if call == "send" || call == map[Role]string{Leader: "leader-sends", Follower: "follower-sends"}[v.raft.Role] {
			h.Send(ready.Messages...)
			ready.Messages = nil
		}
	case "tell-term", "tell-commit":
		if commit := map[string]uint64{"tell-commit": v.raft.Commit}[call]; v.raft.Role == Leader {
			h.Send(Message{Type: Append, To: 2, Term: ready.Term, Commit: commit})
		}
	case "send-after-save":
		h.SendAfterSave(ready.Messages...)
	case "apply":
		h.Apply(ready.Committed...)
	case "apply-after-save":
		h.AfterSave(ready.Committed)
	case "restore-now": // a snapshot stands in for entry 2
		if len(ready.Committed) == 1 && ready.Committed[0].Index == 2 {
			snapshot := kit.Snapshot{Index: 2, Term: ready.Term, Members: h.Machine().Members}
			h.SaveCompaction(snapshot, 2)
			h.RestoreNow(snapshot)
			ready.Committed = nil
		}
	case "compaction":
		h.SaveCompaction(h.Machine(), 0)
	case "at-once":
		if n := len(ready.Committed); n > 0 && h.Machine().Index != ready.Committed[n-1].Index {
			panic("the state machine lags")
		}
	case "atomic-sync":
		h.Atomically(h.Sync)
	case "entry-0":
		h.SaveEntries(Entry{Term: 1})
	case "entry-9":
		h.SaveEntries(Entry{Index: 9, Term: 1})
	case "function-token":
		h.AfterSave(h.Sync)
	case "no-kind":
		h.Send(Message{Type: -1, To: 2})
	case "no-field":
		kit.Field[int]("elapsed")(v.raft)
	case "late-setting":
		kit.NewSetting("late", 1).At(h)
	}
}

// removal is the command that leaves only server 2.
const removal = "removal"

// removable answers a read at once if there is one voter, although that may be another server.
type removable struct{ variant }

func (r *removable) Change(kit.Change) { r.raft.Propose([]byte(removal)) }

func (r *removable) Applied(e Entry) {
	if string(e.Command) == removal {
		r.raft.Voters = []uint64{2}
	}
}

func (r *removable) Read(id uint64) {
	if has("read-last") {
		r.host.ReadReady(id, r.host.Disk().LastIndex())
	} else if len(r.raft.Voters) == 1 {
		r.host.ReadReady(id, r.raft.Commit)
	}
}

// joint assumes that a joint change is never empty.
type joint struct{ variant }

func (*joint) EnterJoint(changes []kit.Change) { _ = changes[0] }
func (*joint) LeaveJoint()                     {}

type compacting struct{ variant }

func (*compacting) Compact(kit.Snapshot, uint64) {}

// clocked counts ticks. Every message resets its election timer.
type clocked struct {
	variant
	elapsed int
}

func (c *clocked) Step(from uint64, m Message) {
	c.elapsed = 0
	c.variant.Step(from, m)
}

func (c *clocked) Timeout(timer kit.Timer) {
	kit.Tick(timer, &c.elapsed, new(int), 10, func() { c.AdvanceClock(0) })
}

func (c *clocked) AdvanceClock(random int) {
	if c.raft.Role == Leader {
		c.raft.Replicate()
	} else if c.elapsed++; c.elapsed >= 10+random/100 && !(has("stopped-timer") && c.raft.Term > 0) {
		if c.raft.Campaign(); !has("campaign-keeps-timer") {
			c.elapsed = 0
		}
	}
}

type nearReader struct{ variant }

func (*nearReader) Read(int) {}
