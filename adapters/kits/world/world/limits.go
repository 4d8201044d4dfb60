// This file chooses the limits that an adapter leaves to the world, such as the size of a segment, a
// batch, a page or a queue. The code behind a limit runs only once that is reached, which a short run
// never does with the size of production. So most runs get a small one.

package main

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"

	"raftref/goroutines/protocol"
	"raftref/goroutines/steering"
)

// askedLimits has the limits that the adapter has asked for, by name.
type askedLimits struct {
	// limits has the run's value of each limit.
	limits map[string]int
	// limitRanges has its least and its usual value.
	limitRanges map[string][2]int
}

func newAskedLimits() askedLimits { return askedLimits{map[string]int{}, map[string][2]int{}} }

// answerLimit returns the protocol.ChosenLimit for a protocol.Limit.
func (w *world) answerLimit(data []byte) []byte {
	var asked protocol.Limit
	if err := json.Unmarshal(data, &asked); err != nil {
		giveUp("cannot read a server's question: %v", err)
	}
	if problem := w.problemOf(asked); problem != "" {
		return []byte(asJSON(protocol.ChosenLimit{Problem: problem}))
	}
	value, isKnown := w.limits[asked.Name]
	if !isKnown {
		value = drawLimit(w.kindDice("limit "+asked.Name), asked.Least, asked.Usual)
		w.limits[asked.Name], w.limitRanges[asked.Name] = value, [2]int{asked.Least, asked.Usual}
		noteEvent(meaning{Kind: "setting"}, object{}, "the limit %q is %d (usually %d)", asked.Name, value, asked.Usual)
	}
	// In a rolling upgrade, the other version may have given another range.
	return []byte(asJSON(protocol.ChosenLimit{Value: min(max(value, asked.Least), asked.Usual)}))
}

// problemOf returns what is wrong with the arguments of a limit, or "".
func (w *world) problemOf(asked protocol.Limit) string {
	given := fmt.Sprintf("the limit %q is to be from %d to %d", asked.Name, asked.Least, asked.Usual)
	known, isKnown := w.limitRanges[asked.Name]
	switch {
	case strings.TrimSpace(asked.Name) == "":
		return `a limit has no name: give one such as "batch entries"`
	case asked.Least < 0 || asked.Least > asked.Usual:
		return given + ": give first the least value that works, which is 0 or more, and then that of production"
	case isKnown && known != [2]int{asked.Least, asked.Usual} && w.seed&isUpgrade == 0:
		return fmt.Sprintf("%s, but was from %d to %d before: give each limit a name of its own", given, known[0], known[1])
	}
	return ""
}

// drawLimit returns a number from least to usual. The usual one has bugs of its own, as when a large batch
// overfills a buffer.
func drawLimit(d steering.Dice, least, usual int) int {
	switch share := d.Float64(); {
	case share < 0.3:
		return least
	case share < 0.85:
		// The scale is logarithmic, and the lower of two draws favours its small end.
		low, high := float64(least)+1, float64(usual)+1
		drawn := math.Round(low*math.Pow(high/low, min(d.Float64(), d.Float64()))) - 1
		if drawn < float64(usual) {
			return max(int(drawn), least)
		}
	}
	return usual
}
