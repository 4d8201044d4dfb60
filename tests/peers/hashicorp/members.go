// Membership changes.
package main

import (
	"math/rand"
	"time"

	"github.com/hashicorp/raft"
)

// members is a configuration as the trace shows it.
type members struct {
	Voters   []raft.ServerID `json:"voters"`
	Learners []raft.ServerID `json:"learners,omitempty"`
}

// membersOf returns nil for the configuration of a server that knows none.
func membersOf(configuration raft.Configuration) *members {
	if len(configuration.Servers) == 0 {
		return nil
	}
	m := &members{}
	for _, s := range configuration.Servers {
		if s.Suffrage == raft.Voter {
			m.Voters = append(m.Voters, s.ID)
		} else {
			m.Learners = append(m.Learners, s.ID)
		}
	}
	return m
}

// operator asks the leader for one change after the other, without waiting for the result. The
// requests have no lines: an entry shows when it is stored.
func (c *cluster) operator() {
	for {
		pause(0, 200*time.Millisecond)
		if leader := c.leader(); leader != nil {
			go leader.change(c.servers[rand.Intn(len(c.servers))])
		}
	}
}

func (s *server) change(other *server) {
	p, id := s.process.Load(), raft.ServerID(other.name)
	switch dice := rand.Intn(6); {
	case p == nil:
	case dice < 3:
		p.AddVoter(id, other.address(), 0, time.Second)
	case dice == 3:
		p.AddNonvoter(id, other.address(), 0, time.Second)
	case dice == 4:
		p.DemoteVoter(id, 0, time.Second)
	default:
		p.RemoveServer(id, 0, time.Second)
	}
}
