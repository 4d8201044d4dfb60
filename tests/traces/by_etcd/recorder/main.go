// A random run of etcd's Raft with membership changes, and the trace that the library writes of it.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"math/rand"
	"os"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

const firstVoters, allServers = 3, 5

// cluster has no threads and no timers, so a seed determines the run.
type cluster struct {
	*rand.Rand
	out      *json.Encoder
	servers  []*server
	inFlight []pb.Message
	preVote  bool
	stepDown bool
}

func (c *cluster) TraceEvent(event *raft.TracingEvent) { must(c.out.Encode(event)) }

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// step lets one thing happen at one server. Raft may refuse any of it.
func (c *cluster) step() {
	s := c.servers[c.Intn(allServers)]
	switch dice := c.Intn(100); {
	case len(c.inFlight) > 0 && c.Intn(10) < 8:
		s = c.deliver()
	case dice < 4:
		s.start()
	case dice < 10:
		s.compact()
	case dice < 16 || c.leader() == nil:
		_ = s.node.Campaign()
	case dice < 50:
		s = c.leader()
		_ = s.node.ProposeConfChange(c.change(s))
	case dice < 60:
		s = c.leader()
		_ = s.node.Propose([]byte("x"))
	case dice < 80:
		s = c.leader()
		s.node.Tick()
	}
	for c.Intn(10) < 9 && s.work() {
	}
}

// deliver takes one of the oldest messages, which may be lost or repeated.
func (c *cluster) deliver() *server {
	i := c.Intn(min(len(c.inFlight), 4))
	m := c.inFlight[i]
	if c.Intn(30) > 0 {
		c.inFlight = append(c.inFlight[:i], c.inFlight[i+1:]...)
	}
	if c.Intn(15) > 0 {
		_ = c.servers[m.To-1].node.Step(m)
	}
	if m.Type == pb.MsgSnap {
		c.servers[m.From-1].node.ReportSnapshot(m.To, raft.SnapshotFinish)
	}
	return c.servers[m.To-1]
}

// leader returns any server that leads, or nil.
func (c *cluster) leader() *server {
	for _, i := range c.Perm(allServers) {
		if c.servers[i].node.BasicStatus().RaftState == raft.StateLeader {
			return c.servers[i]
		}
	}
	return nil
}

// change returns a change of either version and any transition, which leaves at least one voter.
func (c *cluster) change(leader *server) pb.ConfChangeI {
	if len(leader.members.VotersOutgoing) > 0 {
		return pb.ConfChangeV2{}
	}
	types := []pb.ConfChangeType{pb.ConfChangeAddNode, pb.ConfChangeAddNode,
		pb.ConfChangeRemoveNode, pb.ConfChangeAddLearnerNode, pb.ConfChangeUpdateNode}
	stays := leader.members.Voters[c.Intn(len(leader.members.Voters))]
	change := pb.ConfChangeV2{Transition: pb.ConfChangeTransition(c.Intn(3))}
	count := max(1, c.Intn(4))
	for _, i := range c.Perm(allServers) {
		if id := uint64(i + 1); id != stays && len(change.Changes) < count {
			single := pb.ConfChangeSingle{Type: types[c.Intn(len(types))], NodeID: id}
			change.Changes = append(change.Changes, single)
		}
	}
	if first := change.Changes[0]; c.Intn(3) == 0 {
		return pb.ConfChange{ID: uint64(c.Intn(5)), Type: first.Type, NodeID: first.NodeID}
	}
	return change
}

func main() {
	seed := flag.Int64("seed", 1, "determines the run")
	steps := flag.Int("steps", 600, "length of the run")
	flag.Parse()
	out := bufio.NewWriter(os.Stdout)
	c := &cluster{Rand: rand.New(rand.NewSource(*seed)), out: json.NewEncoder(out)}
	c.preVote, c.stepDown = c.Intn(3) == 0, c.Intn(2) == 0
	var peers []raft.Peer
	for id := uint64(1); id <= allServers; id++ {
		c.servers = append(c.servers, &server{id: id, cluster: c, disk: raft.NewMemoryStorage()})
		peers = append(peers, raft.Peer{ID: id})
	}
	for _, s := range c.servers {
		s.start()
		if s.id <= firstVoters {
			must(s.node.Bootstrap(peers[:firstVoters]))
			s.work()
		}
	}
	for i := 0; i < *steps; i++ {
		c.step()
	}
	must(out.Flush())
}
