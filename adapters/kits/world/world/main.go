// This program is the world: it makes one run of a cluster of an adapter's processes, in virtual
// time, and records it for the checker raft-ref.
//
//	world -- ADAPTER COMMAND...
//
// A run has a phase with faults, and then one without, in which the cluster must recover. Each fault
// and each client's call of the first phase is an item of the run's schedule. The planner chooses the
// items by the seed and by what the servers do. A replay takes them from a file instead, and is exact
// because the planner affects a run by items alone. Any part of a schedule is a schedule, too.
//
// The settings come from variables that begin with RAFT_REF_LAB_:
//
//	SEED         its low 40 bits choose the size of the cluster and the kinds of faults
//	SCENE, WAY   the name of the scene to play, and the number of its way; see scenes.go
//	WIRE, NOTES  the files for the messages, and for all else; see notes.go
//	CALM         1 for a run without faults
//	CONTROL      the name of a control run; see controls.go
//	SCHEDULE     a file with the schedule to replay
//	BASE         the command of an older adapter, as a JSON list; see upgrades.go
//	SHORT_VALUES 1 if the adapter takes no Value with a padding
//	SERVERS      the number of first members
//	DATE         the servers' date at the start, in microseconds since 1970
//	DISK_MODEL   1, 2 and 3 for the disks of 0.7.0, 0.8.0 and 0.9.0; see disk.Settings
//	LOG_FILES    the forms of a logger's files, as a JSON list; see logfiles.go
//	OPTIONS      a JSON object of texts, for the adapter
//	SNAPSHOTS    1 if the Raft may take snapshots, for which some runs need many entries
//	OUTPUT       0 drops what the servers print
//	SPECTRA      1 notes the blocks of code that each step has executed
//	EXPLAIN      1 notes what the servers wait for at the end, and the errors in their replies
//	ACTIVITY     a file for what the run is doing
//	ANY_WORK     1 leaves only the limit on packets; see work.go
//	OUTLIVES_THREADS 1 goes on after a program's thread has died; see deaths.go
//	HELLO        1 only checks that the adapter starts, and that its Config is valid
//	KEEPER       the descriptor of a socket that asks for further runs; see keeper.go
//
// The files:
//
//	keeper.go    starts one run after another
//	clock.go     timed actions, and streams of random numbers
//	lives.go     starts and ends processes, with exits.go, deaths.go and settling.go; reports.go takes their reports
//	decoder.go   lets a program's adapter decode the servers' traffic
//	setup.go     lets the adapter form the cluster
//	schedule.go  the items; faults.go, clocks.go, upgrades.go, clients.go and members.go carry them out
//	choices.go   the items for what Linux leaves open, such as the order of a directory
//	limits.go    the sizes that the adapter lets the world choose, such as that of a batch
//	loose.go     items that follow the leader, while a run is shortened
//	history.go   the clients' operations, for the check of linearizability
//	planner.go   chooses items by the seed, with features.go, workload.go and load.go; aims.go by what moments.go sees
//	openings.go  sequences of items that wait for the cluster, as does comeback.go
//	scenes.go    scripted runs, whose scripts are in the other files *scenes.go; majority.go judges lasting faults
//	scripts.go   the steps of which scripts are made; they wait for the signs.go of any Raft
//	evidence.go  what shows that a scene has reached its goal, and why it has not
//	settings.go  what holds for a whole run, such as the size of the cluster, and its limits.go
//	disks.go     errors, damage and stops; diskaims.go, diskscenes.go and windows.go plan them
//	logfiles.go  finds the files that no server reads back
//	recovery.go  the fault-free phase, with reads.go, gone.go and leaks.go; traffic.go ends a costly one early
//	work.go      the limits on work; activity.go tells what a long run is doing
//	notes.go     the notes, with reach.go, sizes.go and advice.go; output.go has the servers' output, spectra.go their executed code, and waits.go their blocked threads
package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"raftref/goroutines/link"
	"raftref/goroutines/messages"
	"raftref/goroutines/network"
	"raftref/goroutines/protocol"
	"raftref/goroutines/steering"
)

// A world is one run. Its methods never block, but for those that let time pass, which only main's
// goroutine calls. One goroutine runs at a time, so it needs no locks.
type world struct {
	clock
	command []string
	seed    uint64
	options map[string]string
	// scene is nil in a random run, and in a replay.
	scene    *scene
	settings settings

	protocol.Description
	// unit is the election timeout.
	unit     time.Duration
	servers  []*server // in the order of their ids
	starts   int
	network  *network.Network
	recorder *messages.Recorder
	spectra  *spectra

	// has holds the parts of the adapter that any life has shown.
	has map[string]bool

	faults
	clients
	progress
	settling
	minority
	lateSnapshots
	setUp
	sizes sizes
	askedLimits
	// firstProbe is the number of the first write that shows the current recovery.
	firstProbe int
	// traffic counts the packets of the current step of the fault-free phase.
	traffic traffic
	// choices has the items that settle what Linux leaves open.
	choices []item
	// pendingChange is the change of the members whose outcome is not known, if any.
	pendingChange *item
	// planner is nil in a replay, and once the faults have ended.
	planner    *planner
	conditions map[string]bool
	// reached has the keys of reach.go's list that this run has reached.
	reached       map[string]bool
	shortPatience time.Duration // set while a run is shortened
	spared        []string      // the Spares of the latest item
	// warnings has the first text of each kind.
	warnings map[string]string
	// setback is the reason why a step of a script has last failed.
	setback string
	// dueLastWords counts the reports of dying threads that are yet to be judged.
	dueLastWords int
}

func main() {
	if len(os.Args) < 3 || os.Args[1] != "--" {
		giveUp("usage: world -- ADAPTER COMMAND...")
	}
	if socket := steering.Number("KEEPER"); socket != 0 {
		keep(int(socket))
	}
	seed := uint64(steering.Number("SEED"))
	link.World(seed)
	link.Date = time.UnixMicro(steering.Number("DATE"))
	steering.Buffer()
	w := &world{clock: newClock(), command: absolute(os.Args[2:]), seed: seed, scene: chosenScene(), has: map[string]bool{}, conditions: map[string]bool{}}
	w.reached, w.cutOff, w.firstProbe = map[string]bool{}, map[string]int{}, firstProbe
	w.settings = w.chooseSettings()
	w.submitted, w.lastRequest = map[string]*item{}, map[route]time.Duration{}
	w.askedLimits = newAskedLimits()
	w.weather, w.warnings, w.spectra = map[string]*item{}, map[string]string{}, openSpectra()
	if text := steering.Setting("OPTIONS"); text != "" {
		if err := json.Unmarshal([]byte(text), &w.options); err != nil {
			giveUp("the options are no JSON object of texts: %v", err)
		}
	}
	w.startCluster()
	w.setUpCluster()
	if path := steering.Setting("SCHEDULE"); path != "" {
		w.replay(path)
	} else {
		w.plan()
	}
	w.conclude()
}

func (w *world) mayTakeSnapshots() bool {
	return steering.Number("SNAPSHOTS") != 0 && w.allows(protocol.Snapshots)
}

func ifElse[T any](condition bool, ifTrue, ifFalse T) T {
	if condition {
		return ifTrue
	}
	return ifFalse
}

func isHello() bool { return steering.Number("HELLO") != 0 }

// startCluster asks a first process for the adapter's Config, and starts all servers.
func (w *world) startCluster() {
	wanted := int(steering.Number("SERVERS"))
	w.recorder = messages.NewRecorder(messages.Config{Record: steering.Record, Passed: w.observeMessage, Failed: noteFailedRequest})
	w.describe(cmp.Or(wanted, w.settings.Servers))
	if wanted != 0 && wanted != len(w.Members) {
		problem := fmt.Sprintf("the project asks for %d servers, but the adapter for %d", wanted, len(w.Members))
		w.refuseWith(refusal{Problem: problem, Advice: advise("give-one-size")})
	}
	if isHello() {
		w.exit(0)
	}
	w.unit, w.recorder.Types, w.recorder.Decode = w.ElectionTimeout, w.MessageTypes, w.startDecoder()
	w.choose()
	w.network = network.New(network.Config{
		Seed: w.seed, Addresses: w.Addresses, IsCalm: steering.Number("CALM") != 0, Choices: w.networkChoices(),
		After: w.after, Now: now, Blocked: w.isBlocked, Holds: w.isHeld, Delay: w.delay, Tap: tap{w},
		Input:  func(id int, data []byte) { w.server(id).life.process.Deliver(link.Network, data) },
		Failed: func(id int) { w.server(id).life.failedAt = now() },
		Refuse: func(id int, text string) {
			w.refuseWith(refusal{Problem: fmt.Sprintf("server %d: %s", id, text), Advice: advise("give-address")})
		},
	})
	for _, id := range w.Members {
		w.servers = append(w.servers, w.newServer(id, member))
	}
	for _, id := range w.Spares {
		w.servers = append(w.servers, w.newServer(id, spare))
	}
	for _, s := range w.servers {
		w.start(s)
	}
}

// finish ends a run that can be judged.
func (w *world) finish() {
	releaseNotes()
	w.spectra.flush()
	for _, s := range w.those((*server).isUp) {
		w.warnOfLongLock(s.life)
	}
	w.noteWorld()
	w.noteHistory()
	steering.Note("done", "")
	w.exit(0)
}

func (w *world) exit(code int) {
	for _, s := range w.servers {
		if s.life != nil {
			s.life.process.Kill()
		}
		s.disk.Remove()
	}
	link.KillOrphans(keptDir)
	flushOutput()
	steering.Flush()
	os.Exit(code)
}

// giveUp ends the process because of a problem of raft-ref or of the machine.
func giveUp(format string, values ...any) {
	flushOutput()
	steering.Flush()
	fmt.Fprintf(os.Stderr, format+"\n", values...)
	os.Exit(3)
}
