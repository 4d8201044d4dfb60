// This file has the seeded replacements of the runtime's randomness.

package runtime

var (
	// RaftrefStreams has the state of a generator for each use, so that one use disturbs no other.
	RaftrefStreams struct{ Select, Maps, Rand, Crypto, Order uint64 }
	// RaftrefSeeded says that math/rand and crypto/rand draw from RaftrefStreams.
	RaftrefSeeded bool
	// RaftrefShuffle is the chance, out of 1<<32, that a random goroutine runs next.
	RaftrefShuffle uint64
	// RaftrefPid and RaftrefHost replace the machine's, unless they are zero.
	RaftrefPid  int
	RaftrefHost string
)

// RaftrefNext returns the next number of a SplitMix64 generator.
//
//go:nosplit
func RaftrefNext(state *uint64) uint64 {
	*state += 0x9e3779b97f4a7c15
	z := *state
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// RaftrefFill fills b for crypto/rand.
func RaftrefFill(b []byte) {
	for i := range b {
		b[i] = byte(RaftrefNext(&RaftrefStreams.Crypto))
	}
}

// raftrefStep returns the next state of a linear congruential generator. Stored seeds depend on it.
func raftrefStep(state *uint64) uint64 {
	*state = *state*6364136223846793005 + 1442695040888963407
	return *state
}

func raftrefChoice(n uint32) uint32 { return uint32(raftrefStep(&RaftrefStreams.Select)>>33) % n }

// raftrefShuffle sometimes swaps the goroutine that would run next with a random one in the queue.
func raftrefShuffle(pp *p) {
	queued := pp.runqtail - pp.runqhead
	choices := queued
	if pp.runnext != 0 {
		choices++
	}
	if RaftrefShuffle == 0 || choices < 2 {
		return
	}
	drawn := RaftrefNext(&RaftrefStreams.Order)
	chosen := uint32(drawn) % choices
	if drawn>>32 >= RaftrefShuffle || chosen == queued {
		return
	}
	size := uint32(len(pp.runq))
	next, other := &pp.runnext, &pp.runq[(pp.runqhead+chosen)%size]
	if *next == 0 {
		next = &pp.runq[pp.runqhead%size]
	}
	*next, *other = *other, *next
}
