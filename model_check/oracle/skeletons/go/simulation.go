// The request "simulate": many random runs inside the adapter, of which only the surprising runs
// are returned. See spec/formats/adapter_simulation.md.
//
// The simulation files know no particular Raft, and give no verdict: raft-ref replays the returned
// runs with all its rules. Their names begin with "sim", so that they do not collide with yours.

package main

import (
	"encoding/json"
	"math/rand"
)

type simRequest struct {
	Seed        int64
	Steps       int
	Forget      bool
	Trace       bool
	MinSurprise float64 `json:"min_surprise"`
	Weights     map[string]float64
	Snapshot    Position
	Network     string
	MaxInFlight int `json:"max_in_flight"`
	Scripts     [][]simAction
	Mixes       []simMix
}

// simMix has the rates of one run.
type simMix struct {
	Scripts, Events                                         []float64 // weights
	Length                                                  int
	Delivery, Reordering, Delay, Writing, Curiosity, Custom float64
	Extends                                                 bool
	Workload                                                string
}

// simResult is a returned run.
type simResult struct {
	Moves    []json.RawMessage `json:"moves"`
	Reason   string            `json:"reason"`
	Surprise float64           `json:"surprise"`
	Heal     *simHealing       `json:"heal,omitempty"`
}

type simReply struct {
	replyHeader
	Steps    int         `json:"steps"`
	Runs     int         `json:"runs"`
	Returned []simResult `json:"returned"`
}

// simKept is a run that later runs may extend, with the rare kind of its last step.
type simKept struct {
	run  *simRun
	kind uint64
}

const (
	simTournament  = 6    // the number of kept runs of which the rarest is extended
	simLongestKept = 400  // moves; a longer run takes too long to repeat and to shorten
	simRarity      = 1000 // a kind is rare if at most one step in this many has it
)

// simulator does the work of one request.
type simulator struct {
	simRequest
	*rand.Rand
	adapter  Adapter
	declares map[string]bool // its events, reports, features and requirements
	counts   *simCounts
	servers  []Server // by number, from 1
	kept     []simKept
	reply    simReply
	emit     func(line []byte)
}

func init() {
	counts := newSimCounts()
	answerSimulate = func(d *dispatcher, r *request, line []byte) []byte {
		s := &simulator{adapter: d.adapter, declares: d.adapter.provided(), emit: d.emit}
		if err := json.Unmarshal(line, &s.simRequest); err != nil {
			return r.failed(codeMalformed, err)
		}
		if s.Forget {
			counts = newSimCounts()
		}
		for _, names := range [][]string{s.adapter.Features, s.adapter.Requires} {
			for _, name := range names {
				s.declares["feature "+name] = true
			}
		}
		s.Rand, s.counts = rand.New(rand.NewSource(s.simRequest.Seed)), counts
		s.servers = make([]Server, len(d.servers)+1)
		s.reply = simReply{replyHeader: r.ok(), Returned: []simResult{}}
		for ; s.reply.Steps+s.reply.Runs < s.Steps; s.reply.Runs++ { // a run may have no step
			s.takeRun(&s.Mixes[s.reply.Runs%len(s.Mixes)])
		}
		return toJSON(s.reply)
	}
}

// takeRun takes a new run or extends a kept run, and adds it to the reply if it is surprising.
func (s *simulator) takeRun(mix *simMix) {
	run := s.start(mix)
	run.followScripts(len(run.moves) + mix.Length)
	if mix.Workload != "" && !run.hasEnded {
		run.heal()
	}
	if best := run.best; best.Surprise >= s.MinSurprise {
		best.Moves = []json.RawMessage{}
		for _, move := range run.moves[:run.bestLength] {
			best.Moves = append(best.Moves, move.encoded())
		}
		s.reply.Returned = append(s.reply.Returned, best)
	}
}

// start makes new servers. To extend a kept run, it repeats that run's events on them.
func (s *simulator) start(mix *simMix) *simRun {
	if s.Trace {
		s.emit([]byte("null"))
	}
	for id := 1; id < len(s.servers); id++ {
		s.servers[id] = s.adapter.NewServer(uint64(id), s.Snapshot)
	}
	if !mix.Extends || len(s.kept) == 0 {
		return newSimRun(s, mix)
	}
	rarest := s.kept[s.Intn(len(s.kept))]
	for i := 1; i < simTournament; i++ {
		if other := s.kept[s.Intn(len(s.kept))]; s.counts.kinds[other.kind] < s.counts.kinds[rarest.kind] {
			rarest = other
		}
	}
	s.counts.kinds[rarest.kind]++ // or else it would stay the rarest
	run := rarest.run.clone()
	run.mix, run.best, run.bestLength, run.isInterrupted = mix, simResult{}, 0, s.chance(0.7)
	for _, move := range run.moves {
		s.execute(move)
	}
	return run
}

// execute passes a move to its server.
func (s *simulator) execute(move *simMove) Outputs {
	if s.Trace {
		s.emit(move.encoded())
	}
	if move.isLoss {
		return Outputs{}
	}
	s.reply.Steps++
	return s.servers[move.node].Handle(move.event)
}

func (s *simulator) chance(probability float64) bool { return s.Float64() < probability }

// weighted draws an index below count, or returns -1 if all weights are 0.
func (s *simulator) weighted(count int, weight func(int) float64) int {
	drawn, total := -1, 0.0
	for i := 0; i < count; i++ {
		if w := weight(i); w > 0 {
			if total += w; s.chance(w / total) {
				drawn = i
			}
		}
	}
	return drawn
}

// where returns the servers that meet a condition.
func (s *simulator) where(condition func(id uint64) bool) (set simSet) {
	for id := uint64(1); id < uint64(len(s.servers)); id++ {
		if condition(id) {
			set |= 1 << id
		}
	}
	return set
}

func (s *simulator) everyone() simSet { return 1<<len(s.servers) - 2 }

// oneOf draws a server of a set, or any server if the set has none.
func (s *simulator) oneOf(set simSet) uint64 {
	if set &= s.everyone(); set == 0 {
		set = s.everyone()
	}
	return set.list()[s.Intn(set.size())]
}
