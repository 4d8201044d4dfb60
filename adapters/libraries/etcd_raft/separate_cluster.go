// This file checks the promises of etcd's Raft library on replication under many more orders of
// replies and reports than the runs of the checker raft-ref can afford. A separate cluster with one
// leader runs inside the adapter, on a network that repeats old messages. promises.go observes it
// like any server.

package main

import (
	"math/rand/v2"
	"slices"

	"raftref/kit/protocol"
)

// separateSteps is the length of a run. Short runs repeat each of their messages often.
const separateSteps = 100

type separateCluster struct {
	// owner is the server whose event reports the broken promises.
	owner             *server
	servers           map[uint64]*server
	inFlight, replies []Message
}

func (s *server) checkSeparateCluster(random *rand.Rand) {
	c, ids := separateCluster{owner: s, servers: map[uint64]*server{}}, []uint64{1, 2, 3, 4}[:2+random.IntN(3)]
	for _, id := range ids {
		config := *separateConfig(0)
		config.ID = id
		config.ElectionTick = electionTicks
		config.HeartbeatTick = 1
		config.MaxSizePerMsg, config.MaxInflightMsgs = 1+random.Uint64N(30), 1+random.IntN(4)
		c.servers[id] = newServer(&settings{config: config, nodes: ids}, ids, Position{})
	}
	c.handle(1, Event{Type: "election_timeout"})
	for range separateSteps {
		leader, follower := c.servers[1], ids[1+random.IntN(len(ids)-1)]
		// A case that is not possible now leaves its share of the 40 to the next one.
		switch choice := random.IntN(40); {
		case choice < 20 && len(c.inFlight) > 0:
			i := random.IntN(len(c.inFlight))
			m := c.inFlight[i]
			c.inFlight = slices.Delete(c.inFlight, i, i+1)
			c.handle(m.To, Event{Type: "deliver", Payload: m.Payload})
		case choice < 28 && len(c.replies) > 0: // repeats an old message of a follower
			c.handle(1, Event{Type: "deliver", Payload: c.replies[random.IntN(len(c.replies))].Payload})
		case choice < 33:
			c.handle(1, Event{Type: "propose", Command: "v1"})
		case choice < 36:
			c.handle(1, Event{Type: "custom", Name: "ReportUnreachable", Argument: follower})
		case choice < 38:
			c.handle(1, Event{Type: "heartbeat_timeout"})
		case choice < 39:
			c.handle(1, Event{Type: "change", Members: protocol.Members{Voters: ids[:len(ids)-1], Learners: ids[len(ids)-1:]}})
		case leader.machine.applied > leader.stable.Base().Index:
			c.handle(1, Event{Type: "compact", Index: leader.machine.applied})
		}
	}
}

func (c *separateCluster) handle(id uint64, event Event) {
	out := c.servers[id].Handle(event)
	for _, broken := range out.Broken {
		c.owner.require(broken.Promise, false, "at server %d of the separate cluster, %s", id, broken.Details)
	}
	c.inFlight = append(c.inFlight, out.Messages...)
	if id != 1 {
		c.replies = append(c.replies, out.Messages...)
	}
}
