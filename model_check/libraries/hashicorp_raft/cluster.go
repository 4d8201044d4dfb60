package main

import (
	"fmt"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
)

const longestTimeout = 3 * unit

// A cluster is the state of a run. All of it is guarded by mu.
type cluster struct {
	features
	network
	entries
	clients
	lives  []*life
	disks  []*disk
	local  localFaults
	isCalm bool
}

// A life is a server from one start to the next crash.
type life struct {
	*cluster
	server  int
	number  int64
	disk    *disk
	raft    *raft.Raft // nil until NewRaft has returned
	machine *machine
	isDown  bool
	gone    chan struct{}

	requests    chan raft.RPC
	onHeartbeat func(raft.RPC)
	// delayed counts its goroutines that sleep in a call. Without any, it is between two steps.
	delayed int
	role    raft.RaftState // at its last call
	recent  map[string]event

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
	own := &life{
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
		own.number = lastLife
		if c.lives[server] == nil && server >= c.voters {
			record("up", `"server":%d,"life":%d,"voter":false`, server, own.number)
		} else {
			record("up", `"server":%d,"life":%d`, server, own.number)
		}
		own.remember("up", "starts")
		c.lives[server], config, fsm = own, c.drawConfig(own), newMachine(own)
	})
	logs, stable, snapshots, link := newLogStore(own), stableStore{own}, snapshotStore{own}, transport{own}
	if len(members.Servers) > 0 {
		if err := raft.BootstrapCluster(config, logs, stable, snapshots, link, members); err != nil {
			panic(fmt.Sprintf("BootstrapCluster fails: %v", err))
		}
	}
	started, err := raft.NewRaft(config, fsm, logs, stable, snapshots, link)
	if err != nil {
		panic(fmt.Sprintf("NewRaft fails: %v", err))
	}
	locked(func() { own.raft = started })
}

func (c *cluster) isUp(server int) bool {
	own := c.lives[server]
	return own != nil && own.raft != nil && !own.isDown
}

func (c *cluster) restart(server int, downtime time.Duration) {
	if c.hasRestarts && c.isUp(server) && (c.hasTornWrites || !c.lives[server].isBetweenWrites) {
		meet("restart")
		c.lives[server].crash(downtime)
	}
}

// crash ends a life without Shutdown: each of its goroutines stops at its next call.
func (own *life) crash(downtime time.Duration) {
	if own.isBetweenWrites {
		meet("torn write")
	}
	if own.tearsVote {
		own.report("VOTE-STORED-WITH-TERM", "torn-vote", "crashes with the term of a new vote and the candidate of the last one on its disk")
	}
	own.isDown = true
	record("down", `"server":%d`, own.server)
	close(own.gone)
	time.AfterFunc(downtime, func() { own.start(own.server, raft.Configuration{}) })
}

// leaders are the servers that believe to lead.
func (c *cluster) leaders() (found []*life) {
	for server, own := range c.lives {
		if c.isUp(server) && own.raft.State() == raft.Leader {
			found = append(found, own)
		}
	}
	return found
}

// watch looks at the servers now and then, and starts those that have shut down on their removal.
func (c *cluster) watch() {
	for rest := unit; ; time.Sleep(rest) {
		locked(func() {
			for server, own := range c.lives {
				switch {
				case !c.isUp(server):
				case own.raft.State() == raft.Shutdown:
					own.crash(c.units(0, 2))
				case own.delayed == 0:
					own.checkMembers()
					own.checkLeaderCh()
				}
			}
			rest = c.units(0.2, 0.6)
		})
	}
}
