// This file starts, crashes and restarts the servers of a simulated cluster of hashicorp/raft
// (main.go), and declares the state of a run.
//
// A crash keeps only the server's simulated disk. Starts and crashes go to record, which writes the
// recording that the checker raft-ref compares with the rules of Raft. breaks reports a broken
// promise of the library's documentation. units(a, b) draws a time from a to b heartbeat timeouts.

package main

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// slowness is the factor by which the timeouts of a slow server are longer.
const slowness = 3

// A cluster is the state of a run. All of it is guarded by the global lock mu.
type cluster struct {
	features
	settings
	network
	entries
	clients
	lives       []*life // by server: its latest life
	disks       []*disk
	local       localFaults
	lasting     lastingFault
	race        *shutdownRace
	favourite   favourite
	isFaultFree bool // whether the faults have ended
	isAiming    bool // whether aimErrors has prepared work for the stores
	isRewritten bool // whether Restore or RecoverCluster has put the rules of Raft out of force
	visits      map[callSite]int
	away        map[int]bool // the servers that stay cut off
	failed      []*life      // the lives that have got an error
	removedAt   []uint64     // by server: the index of the last configuration that made it shut down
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

	config raft.Config // with the values of its last reload
	// isStopping: Shutdown was called, by the harness if isAskedToStop. hasStopped: its future has ended.
	isStopping, isAskedToStop, hasStopped bool
	isBootstrapping                       bool // it runs, but has yet to store its first entry, which no leader creates
	isStarting                            bool // it is within NewRaft
	isRecovering                          bool // it is within RecoverCluster
	isRemovedAgain                        bool // it has shut down for the same configuration as an earlier life
	// delayed counts the server's goroutines that are paused in a call to the harness. At 0, the
	// server is idle.
	delayed  int
	failures int       // the number of errors that were injected
	failedAt time.Time // the time of the last
	// role and term are those of its last observation.
	role        raft.RaftState
	term        uint64
	isNewInRole bool             // it has made no call in that role yet
	recent      map[string]event // by kind: the latest event, to explain findings
	stack       []frame          // where it is blocked, to explain the next finding

	traffic
	inbox
	lastWrites
	failedWrites
	snapshotUse
	callers
	claims
	stepRecord
	clocks
	notices
}

// idPrefix makes an ID equal to the address, as protocol versions below 3 require.
var idPrefix string

func idOf(server int) raft.ServerID { return raft.ServerID(idPrefix + strconv.Itoa(server)) }
func addressOf(server int) raft.ServerAddress {
	return raft.ServerAddress("host" + strconv.Itoa(server))
}

func serverOf(id raft.ServerID) int {
	server, _ := strconv.Atoi(strings.TrimPrefix(string(id), idPrefix))
	return server
}

// isOld reports whether the server acts like a release without pre-votes.
func (node *life) isOld() bool { return node.hasOldServer && node.server == 1 }

// hasOldHeaders reports whether its requests lack ID and Addr, like those of still older releases.
// The others then take it for a voter, so it must be one.
func (node *life) hasOldHeaders() bool { return node.isOld() && !node.hasChanges }

func newCluster(f features, s settings) *cluster {
	unit = s.template.HeartbeatTimeout
	if s.template.ProtocolVersion < 3 {
		idPrefix = "host"
	}
	c := &cluster{features: f, settings: s, lives: make([]*life, f.voters+f.spares)}
	c.visits = map[callSite]int{}
	c.away = map[int]bool{}
	c.removedAt = make([]uint64, len(c.lives))
	c.network = newNetwork(c, len(c.lives), unit)
	c.created = map[position]*entry{}
	// Index 0 has an empty entry, with which every log begins.
	c.committed = []*entry{{}}
	c.creators = map[uint64]int{}
	c.tips = map[uint64]*entry{}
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
		// With the setting "one", only server 0 is bootstrapped, and the others learn the members
		// from it.
		if server == 0 || server < c.voters && c.bootstrapKind != "one" {
			c.start(server, first)
		} else {
			c.start(server, raft.Configuration{})
		}
	}
}

func (c *cluster) newLife(server int) *life {
	lastLife++
	node := &life{
		cluster: c, server: server, number: lastLife, disk: c.disks[server], gone: make(chan struct{}),
		recent: map[string]event{},
		inbox:  inbox{requests: make(chan raft.RPC, maxQueued)},
		traffic: traffic{
			answers: map[int]exchange{}, sent: map[int]int{}, received: map[position]bool{},
			links: make([]link, len(c.lives)), failing: map[*raft.AppendEntriesRequest]bool{}, pipelines: map[*pipeline]bool{},
		},
		claims:     claims{commitIn: map[uint64]uint64{}, transfers: map[uint64]bool{}},
		stepRecord: stepRecord{repeated: map[string]bool{}, termSources: map[uint64]string{}, leaderOf: map[uint64]int{}},
		notices:    notices{observedPeers: map[raft.ServerID]bool{}, observed: map[string]int{}, expected: map[string]int{}},
	}
	node.config, node.machine = node.drawConfig(), newMachine(node)
	node.config.NotifyCh = node.listen()
	node.lowest, node.highest = reloadableOf(node.config), reloadableOf(node.config)
	return node
}

// start begins a life of a server, which is bootstrapped if there are members.
func (c *cluster) start(server int, members raft.Configuration) {
	// The library installs a snapshot before it replies, and always starts as a follower.
	const declared = `"async_snapshots":false,"keeps_role":false`
	var node *life
	locked(func() {
		node = c.newLife(server)
		if c.lives[server] == nil && server >= c.voters {
			record("up", `"server":%d,"life":%d,"voter":false,`+declared, server, node.number)
		} else {
			record("up", `"server":%d,"life":%d,`+declared, server, node.number)
		}
		node.remember("up", "starts")
		c.lives[server] = node
		node.isBootstrapping = len(members.Servers) > 0 && c.bootstrapKind == "live"
	})
	node.labelled(func() { node.run(members) })
	if node.isBootstrapping {
		must("BootstrapCluster", node.raft.BootstrapCluster(members).Error())
		locked(func() {
			node.isBootstrapping = false
			node.recordStart()
		})
	}
}

func must(call string, err error) {
	if err != nil {
		panic(fmt.Sprintf("%s fails: %v", call, err))
	}
}

// run prepares the stores as an application does, and calls NewRaft.
func (node *life) run(members raft.Configuration) {
	d, config := node.disk, node.config
	logs, stable, snapshots, link := newLogStore(node), stableStore{node}, snapshotStore{node}, newTransport(node)
	hasState, err := raft.HasExistingState(logs, stable, snapshots)
	locked(func() {
		if err != nil || hasState != (d.numbers[termKey] > 0 || d.end().index > 0) {
			node.breaks(storedState, "HasExistingState", "gets %v and %v from HasExistingState", hasState, err)
		}
	})
	if len(members.Servers) > 0 && !node.isBootstrapping {
		must("BootstrapCluster", raft.BootstrapCluster(&config, logs, stable, snapshots, link, members))
	}
	if forced := d.forced; forced != nil {
		d.forced = nil
		node.recoverStores(*forced, func() error {
			return raft.RecoverCluster(&config, newMachine(node), logs, stable, snapshots, link, *forced)
		})
	}
	// Every eighth start also checks GetConfiguration.
	if copied := config; node.number%8 == 0 {
		found, err := raft.GetConfiguration(&copied, newMachine(node), logs, stable, snapshots, link)
		locked(func() {
			if stored, _ := d.members(); err != nil || describe(found) != describe(stored) {
				node.breaks(storedState, "GetConfiguration", "gets %v and %v from GetConfiguration, but has stored %v", describe(found), err, describe(stored))
			}
		})
	}
	locked(func() { node.isStarting = true })
	started, err := raft.NewRaft(&config, node.machine.asFSM(), logs, stable, snapshots, link)
	mu.Lock()
	defer mu.Unlock()
	if err != nil && node.failures > 0 {
		node.crash(node.units(0, 0.5))
		return
	}
	must("NewRaft", err)
	node.raft = started
	node.isStarting = false
	node.roleSince = time.Now()
	node.timerSince = time.Now()
	node.highestIndex, node.ownBase = d.end().index, d.base().index
	if stored := min(d.commit, d.last); started.AppliedIndex() < stored {
		node.breaks(replaysCommitted, "", "starts at index %d, but has stored the commit index %d", started.AppliedIndex(), stored)
	}
	node.registerObservers()
	node.recordStart()
}

func (c *cluster) isUp(server int) bool {
	node := c.lives[server]
	return node != nil && node.raft != nil && !node.isDown
}

// restart crashes a server and starts it again after downtime, if the features of this run allow
// that.
func (c *cluster) restart(server int, downtime time.Duration) {
	if c.hasRestarts && c.isUp(server) && !c.lives[server].isStopping && (c.hasTornWrites || !c.lives[server].isBetweenWrites) {
		noteCondition("restart")
		c.lives[server].crash(downtime)
	}
}

// crash ends a life without Shutdown, and schedules the next. Each goroutine of the old life blocks
// for ever at its next call to the harness.
func (node *life) crash(downtime time.Duration) {
	if node.isDown {
		return
	}
	node.observe()
	node.recordSoFar()
	if node.isBetweenWrites {
		noteCondition("torn write")
	}
	if node.tearsVote {
		node.report("VOTE-STORED-WITH-TERM", "torn-vote", "crashes with the term of a new vote and the candidate of the last one on its disk")
	}
	node.isDown = true
	// The next start may load any stored snapshot, also one that this life has not used.
	for _, stored := range node.disk.snapshots {
		node.disk.use(stored, true)
	}
	node.keepFailedWrites()
	record("down", `"server":%d`, node.server)
	close(node.gone)
	time.AfterFunc(downtime, node.startAgain)
}

// startAgain begins the server's next life, as soon as it need not stay down.
func (node *life) startAgain() {
	var waits bool
	locked(func() { waits = node.staysDown() || node.lasting.fails && node.isOnFaultyDisk(termKey) })
	if waits {
		time.AfterFunc(unit, node.startAgain)
	} else {
		node.start(node.server, raft.Configuration{})
	}
}

// noteRemoval notes that the server has shut itself down.
func (node *life) noteRemoval() {
	if members, index := node.disk.members(); statusOf(node.server, members) != voter {
		node.isRemovedAgain = node.removedAt[node.server] == index
		node.removedAt[node.server] = index
	}
}

// staysDown reports whether a removed leader must wait until a successor has committed an entry.
//
// A restart makes it forget that its removal is committed, so it may stand (dissertation, section
// 4.2.2), win, and shut down again. Restarting it each time would be a fault that never ends.
func (node *life) staysDown() bool {
	return node.isRemovedAgain && node.isFaultFree && !node.isRewritten && node.committed[len(node.committed)-1].term <= node.term
}

// leaders returns the running servers that consider themselves leader, and are not kept away.
func (c *cluster) leaders() (found []*life) {
	for server, node := range c.lives {
		if c.isUp(server) && !c.away[server] && !node.isStopping && node.raft.State() == raft.Leader {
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
				node.observe()
				switch {
				case !c.isUp(server) || node.isAskedToStop || node.delayed > 0:
				// It has shut itself down, as a removed leader does.
				case node.isStopping:
					node.checkAbandoned()
					node.noteRemoval()
					node.crash(c.units(0, 2))
				case node.handling == nil && time.Now().After(node.calmSince):
					node.checkIdle()
				}
			}
			rest = c.units(0.2, 0.6)
		})
	}
}
