// This file chooses what holds for a whole run, and must be known before any server starts. A schedule
// has these settings too, so that a replay does not depend on the scene that has drawn them.

package main

import (
	"cmp"
	"encoding/json"
	"os"

	"raftref/goroutines/steering"
)

// neverCompacts is a snapshot threshold that no run reaches.
const neverCompacts = 100_000

type settings struct {
	// Servers is the number of first members, unless the user has fixed that.
	Servers int `json:"servers"`
	// SnapshotThreshold is the result of Server.SnapshotThreshold.
	SnapshotThreshold int `json:"snapshot_threshold"`
	// HasHardDisks makes a sync outlast a round trip, so that an acknowledgement can overtake it. A power
	// loss then takes the whole cache.
	HasHardDisks bool `json:"hard_disks,omitempty"`
	// SeeksLeaks lets the run go on for minutes if a server has many sockets; see leaks.go.
	SeeksLeaks bool `json:"seeks_leaks,omitempty"`
}

// chooseSettings returns the settings of the schedule, of the scene, or else those of the seed.
func (w *world) chooseSettings() settings {
	// Saved runs without settings rely on these draws. With a low threshold, followers catch up by
	// snapshots, which hides the bugs of catching up by entries.
	chosen := settings{
		Servers:           int(w.kindDice("servers").Pick(3, 3, 3, 5)),
		SnapshotThreshold: int(w.kindDice("threshold").Pick(2, 5, 5, 12, 40, neverCompacts)),
	}
	if control() != "" {
		chosen.Servers = 3
	}
	if w.scene != nil {
		w.scene.chosenWay().adjust(&chosen, w.kindDice("scene"))
	}
	var schedule struct{ Settings *settings }
	// The replay reports what is wrong with the file.
	if data, err := os.ReadFile(steering.Setting("SCHEDULE")); err == nil && json.Unmarshal(data, &schedule) == nil {
		return *cmp.Or(schedule.Settings, &chosen)
	}
	return chosen
}
