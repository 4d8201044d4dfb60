// This file starts, crashes and restarts servers in the harness, the program that runs a cluster of
// hashicorp/raft under random faults in virtual time. A crash keeps only the server's simulated
// disk. Starts and crashes are recorded for the checker raft-ref.

package main

import (
	"fmt"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
)

// longestTimeout is the election timeout of the slow servers in a run with unequal timeouts.
const longestTimeout = 3 * unit

// A cluster is the state of a run. All of it is guarded by the global lock mu.
type cluster struct {
	features
	network
	entries
	clients
	lives       []*life // by server: its latest life
	disks       []*disk
	local       localFaults
	isFaultFree bool // whether the faults have ended
}

// A life is a server from one start to the next crash.
type life struct {
	*cluster
	server  int
	number  int64 // identifies the life in the recording
	disk    *disk
	raft    *raft.Raft // nil until NewRaft has returned
	machine *machine
	isDown  bool
	gone    chan struct{} // closed at the crash

	requests    chan raft.RPC
	onHeartbeat func(raft.RPC)
	// delayed counts the server's goroutines that are paused in a call to the harness. At 0, the
	// server is idle.
	delayed int
	role    raft.RaftState   // at its last call
	recent  map[string]event // by kind: the latest event, to explain findings

	traffic
	lastWrites
	callers
	claims
}

func idOf(server int) raft.ServerID           { return raft.ServerID(strconv.Itoa(server)) }
func addressOf(server int) raft.ServerAddress { return raft.ServerAddress("host" + idOf(server)) }

func serverOf(id raft.ServerID) int {
	server, _ := strconv.Atoi(string(id))
	return server
}

func newCluster(f features) *cluster {
	c := &cluster{features: f, lives: make([]*life, f.voters+f.spares)}
	c.network = newNetwork(c, len(c.lives), unit)
	c.created, c.committed = map[position]*entry{}, []*entry{{}}
	c.creators, c.tips, c.grants = map[uint64]int{}, map[uint64]*entry{}, map[grant]bool{}
	for range c.lives {
		c.disks = append(c.disks, newDisk())
	}
	return c
}

// bootstrap starts all servers. The spare ones have empty disks, and wait to be added.
func (c *cluster) bootstrap() {
	var first raft.Configuration
	for server := range c.voters {
		first.Servers = append(first.Servers, raft.Server{ID: idOf(server), Address: addressOf(server)})
	}
	locked(func() {
		record("cluster", `"voters":%s,"changes":"on_append","bootstrap":1`, asJSON(votersOf(first)))
	})
	for server := range c.lives {
		if server < c.voters {
			c.start(server, first)
		} else {
			c.start(server, raft.Configuration{})
		}
	}
}

// start begins a life of a server, whose disk is first bootstrapped if there are members.
func (c *cluster) start(server int, members raft.Configuration) {
	node := &life{
		cluster: c, server: server, disk: c.disks[server], gone: make(chan struct{}),
		requests: make(chan raft.RPC), recent: map[string]event{},
		traffic: traffic{answers: map[int]exchange{}, sent: map[int]int{}, received: map[position]bool{}},
		callers: callers{calls: map[*string]uint64{}},
		claims:  claims{commitIn: map[uint64]uint64{}, transfers: map[uint64]bool{}},
	}
	var config *raft.Config
	var fsm raft.FSM
	locked(func() {
		lastLife++
		node.number = lastLife
		if c.lives[server] == nil && server >= c.voters {
			record("up", `"server":%d,"life":%d,"voter":false`, server, node.number)
		} else {
			record("up", `"server":%d,"life":%d`, server, node.number)
		}
		node.remember("up", "starts")
		c.lives[server], config, fsm = node, c.drawConfig(node), newMachine(node)
	})
	logs, stable, snapshots, link := newLogStore(node), stableStore{node}, snapshotStore{node}, transport{node}
	if len(members.Servers) > 0 {
		if err := raft.BootstrapCluster(config, logs, stable, snapshots, link, members); err != nil {
			panic(fmt.Sprintf("BootstrapCluster fails: %v", err))
		}
	}
	started, err := raft.NewRaft(config, fsm, logs, stable, snapshots, link)
	if err != nil {
		panic(fmt.Sprintf("NewRaft fails: %v", err))
	}
	locked(func() { node.raft = started })
}

func (c *cluster) isUp(server int) bool {
	node := c.lives[server]
	return node != nil && node.raft != nil && !node.isDown
}

// restart crashes a server and starts it again after downtime, if the features of this run allow
// that.
func (c *cluster) restart(server int, downtime time.Duration) {
	if c.hasRestarts && c.isUp(server) && (c.hasTornWrites || !c.lives[server].isBetweenWrites) {
		noteCondition("restart")
		c.lives[server].crash(downtime)
	}
}

// crash ends a life without Shutdown, and schedules the next. Each goroutine of the old life blocks
// for ever at its next call to the harness.
func (node *life) crash(downtime time.Duration) {
	if node.isBetweenWrites {
		noteCondition("torn write")
	}
	if node.tearsVote {
		node.report("VOTE-STORED-WITH-TERM", "torn-vote", "crashes with the term of a new vote and the candidate of the last one on its disk")
	}
	node.isDown = true
	record("down", `"server":%d`, node.server)
	close(node.gone)
	time.AfterFunc(downtime, func() { node.start(node.server, raft.Configuration{}) })
}

// leaders returns the running servers that consider themselves leader.
func (c *cluster) leaders() (found []*life) {
	for server, node := range c.lives {
		if c.isUp(server) && node.raft.State() == raft.Leader {
			found = append(found, node)
		}
	}
	return found
}

// monitor periodically checks the idle servers, and restarts any that shut down on being removed.
func (c *cluster) monitor() {
	for rest := unit; ; time.Sleep(rest) {
		locked(func() {
			for server, node := range c.lives {
				switch {
				case !c.isUp(server):
				case node.raft.State() == raft.Shutdown:
					node.crash(c.units(0, 2))
				case node.delayed == 0:
					node.checkMembers()
					node.checkLeaderCh()
				}
			}
			rest = c.units(0.2, 0.6)
		})
	}
}
