// This file starts and stops the processes of the servers under test. A server keeps its id and its
// disk for the whole run. Each of its processes, from a start to the next crash, is a life.
//
// start launches the user's adapter, and connects it to the simulated disk and network. stop crashes
// it on purpose. ended handles a process that has ended by itself, as by a panic, which is mostly a
// finding. Each start and end is written to the wire, the recording that raft-ref checks afterwards.

package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"raftref/goroutines/disk"
	"raftref/goroutines/link"
	"raftref/goroutines/protocol"
	"raftref/goroutines/scheduler"
	"raftref/goroutines/steering"
)

// clusterMemory is the limit of the heaps of all servers together, since all may leak alike.
const clusterMemory = 768 << 20

// A server is a machine with a disk.
type server struct {
	id     int
	disk   *disk.Disk
	status status
	life   *life // nil while it is down
	lives  int
	exits  int // since the start of the run, or since the end of the faults
	// lastExit is set while the server is down for good, since it has ended and stores nothing.
	lastExit *link.Ending
	// storedUntil is the line of the wire up to which its last life has had the time to store its term.
	storedUntil int
	// loss is the kind of the lasting fault that has taken it away, if any.
	loss string
	// isTorn tells whether its last crash has torn a write.
	isTorn bool
	// clockOffset is the sum of the steps of its time of day, and drift the share by which its clocks are fast.
	clockOffset time.Duration
	drift       float64
	isUpgraded  bool
	// stores has its directories with values, if one of the looks has found any; see gone.go.
	stores     []string
	looks      int
	lastChange disk.Change // as far as its files are watched
	changedAt  time.Duration
	// emptyFile is its newest file, until that is written, renamed or removed.
	emptyFile string
	createdAt time.Duration
	// missed counts the writes since it has last been within reach.
	missed int
	health
}

// A life is a server's process.
type life struct {
	process *link.Process
	number  int // on the wire
	// isStarted is set once the adapter's start function has returned.
	isStarted bool
	began     time.Duration
	// failedAt is the last time at which one of its sockets has got an error or an end of file.
	failedAt time.Duration
	// hasPackets is set once a packet has left for it.
	hasPackets bool
	// parts has the parts of its Raft, and calls the names of the further calls.
	parts, calls []string
	// seemsLeader is set while clients would turn to this server.
	seemsLeader bool
	// operations has the calls at this life, the newest last.
	operations []*operation
	// hasDiskError is set once a call of its storage has failed. storedUntil is then that of its server,
	// had it crashed at the first error.
	hasDiskError bool
	storedUntil  int
	view
	deaths
}

func (w *world) newServer(id int, status status) *server {
	d, err := disk.New(strconv.Itoa(id))
	if err != nil {
		giveUp("cannot make the directory of server %d: %v", id, err)
	}
	s := &server{id: id, disk: d, status: status}
	d.OnChange = func(change disk.Change) { w.seeFileChange(s, change) }
	d.OnStore = func() { w.planner.seeStore(s) }
	d.OnFailure = func(failure disk.Failure) { w.failed(s, failure) }
	return s
}

// server returns the server with this id, or nil.
func (w *world) server(id int) *server {
	if index := id - w.Members[0]; 0 <= index && index < len(w.servers) {
		return w.servers[index]
	}
	return nil
}

func (s *server) isUp() bool    { return s.life != nil }
func (s *server) isReady() bool { return s.life != nil && s.life.isStarted }

// those returns the servers that meet a condition.
func (w *world) those(fits func(*server) bool) []*server {
	return slices.DeleteFunc(slices.Clone(w.servers), func(s *server) bool { return !fits(s) })
}

func ids(servers ...*server) (result []int) {
	for _, s := range servers {
		result = append(result, s.id)
	}
	return result
}

// storesState reports whether the servers are meant to survive a restart.
func (w *world) storesState() bool {
	return w.ForceRestarts || w.hasFiles()
}

// hasFiles reports whether some server has stored state in a file.
func (w *world) hasFiles() bool {
	return slices.ContainsFunc(w.servers, func(s *server) bool { return s.disk.Stores() })
}

// ignoredVariable matches raft-ref's variables, which differ between runs of one seed, and those by
// which the caller's environment would change Go's runtime or its libraries. Config.Env may set them.
var ignoredVariable = regexp.MustCompile(`^(RAFT_REF_LAB_\w*|GODEBUG|GOGC|GOMEMLIMIT|GOMAXPROCS|GOTRACEBACK|GRPC_\w*|TZ|(?i:\w*_proxy))=`)

// environment returns the variables of a server.
var environment = sync.OnceValue(func() []string {
	inherited := slices.DeleteFunc(os.Environ(), ignoredVariable.MatchString)
	return slices.Clip(append(inherited, "GOGC=off", "TZ=UTC"))
})

// isOldRun reports whether 0.8.0 or an earlier release has saved this run.
func isOldRun() bool { return slices.Contains([]int64{1, 2}, steering.Number("DISK_MODEL")) }

// launch starts a process of the adapter, which first reads the setup.
func (w *world) launch(options link.Options, setup protocol.Setup) *link.Process {
	setup.Options, setup.SnapshotThreshold = w.options, w.settings.SnapshotThreshold
	setup.IsOldRun = isOldRun()
	options.Start[link.Server] = []byte(asJSON(setup))
	process, err := link.Start(options)
	if err != nil {
		w.refuse("the adapter %s cannot be started: %v", options.Command[0], err)
	}
	return process
}

func send(process *link.Process, request protocol.Request) {
	process.Deliver(link.Server, []byte(asJSON(request)))
}

func decode(data []byte) (report protocol.Report) {
	if err := json.Unmarshal(data, &report); err != nil {
		giveUp("cannot read a server's report: %v", err)
	}
	return report
}

// An introduction is what an adapter tells before the cluster starts, and the time that it takes for that.
type introduction struct {
	protocol.Description
	Services []byte
	Time     time.Duration
}

// describe gets the adapter's Config, for a cluster of usually this size.
func (w *world) describe(count int) {
	key := asJSON([]any{count, w.options, w.settings.SnapshotThreshold})
	told := kept(key, func() introduction { return w.introduce(count) })
	time.Sleep(told.Time - now())
	w.Description = told.Description
	w.recorder.Describe(told.Services)
}

// introduce asks a process of the adapter that does nothing else.
func (w *world) introduce(count int) (told introduction) {
	s := w.newServer(-1, spare)
	w.servers = []*server{s}
	options := link.Options{Command: w.command, Env: environment(), Scheduler: scheduler.Settings{Seed: 1, Rest: time.Millisecond}}
	s.disk.Connect(&options, disk.Settings{Seed: 1})
	described := make(chan *protocol.Description, 1)
	options.Receive[link.Server] = func(data []byte) { described <- decode(data).Description }
	options.Receive[link.Messages] = func(data []byte) { told.Services = data }
	options.Receive[link.Network] = func([]byte) {}
	options.Ended = func(ending link.Ending) {
		if ending.Kind == link.Refused {
			w.refuseWith(refusal{Problem: refusalText(ending), IsMistake: true})
		} else if ending.Kind == link.Unsupported {
			w.Members = []int{}
			w.fail(s, string(ending.Kind), ending)
		}
		problem := "the adapter ends before it has loaded: " + refusalText(ending)
		w.refuseWith(refusal{Problem: problem, Advice: advise("call-main"), Details: printedText(ending)})
	}
	s.life = &life{process: w.launch(options, protocol.Setup{Describe: count})}
	select {
	case description := <-described:
		told.Description, told.Time = *description, now()
	case <-time.After(time.Minute):
		w.refuseWith(refusal{Problem: "the adapter never loads", Advice: advise("call-main"), Details: "\n" + s.life.process.Stacks()})
	}
	s.life.process.Kill()
	s.disk.Remove()
	w.servers = nil
	if w.spectra != nil {
		clear(w.spectra.hits)
	}
	return told
}

// start begins a new life of a server, unless it is up or has left the cluster.
func (w *world) start(s *server) {
	// A lasting kill (s.loss) keeps it down, too, until that fault ends.
	if s.isUp() || s.status == retired || s.lastExit != nil || s.loss == kill {
		return
	}
	w.starts++
	s.lives++
	seed := stream(w.seed, "life", s.id, s.lives)
	options := link.Options{
		// Of two values of a variable, Go takes the first.
		Command: slices.Concat(w.commandOf(s), w.Args[s.id]), Env: slices.Concat(w.Env[s.id], environment()), Output: printer(s.id),
		Scheduler: scheduler.Settings{
			Seed: seed, Pauses: w.pauses(s), Rest: w.unit / 100, Host: w.network.HostName(s.id), Memory: clusterMemory / uint64(len(w.servers)),
		},
		Ended: func(ending link.Ending) {
			w.spectra.noteStep(s.id)
			w.ended(s, ending)
		},
		Busy: func(frame scheduler.Frame) {
			w.warn("busy", "a %s spins in %s. raft-ref has let time pass meanwhile", w.thread(), frameText(frame))
		},
	}
	if w.spectra != nil {
		options.Exchanged = func() { w.spectra.noteStep(s.id) }
	}
	options.Receive[link.Server] = func(data []byte) { w.receive(s, decode(data)) }
	options.Answer[link.Server] = w.answerLimit
	options.Receive[link.Network] = func(data []byte) { w.network.Output(s.id, data) }
	options.Answer[link.Network] = func(data []byte) []byte { return w.network.Answer(s.id, data) }
	// This is the usual time of a sync. w.unit is the election timeout.
	syncTime := min(w.unit/300, time.Millisecond)
	if w.settings.HasHardDisks {
		syncTime, s.disk.LosesAll = 15*syncTime, true
	}
	s.disk.Connect(&options, disk.Settings{
		Seed: seed, Sync: syncTime, Order: w.orderAt(s), ReordersNames: w.DiskFaults&protocol.ReorderedWrites != 0,
		// DISK_MODEL selects the disk of an older release, for the runs that it has saved.
		IsBarePOSIX: w.BarePOSIX, IsFirstModel: steering.Number("DISK_MODEL") == 1,
		IsLenient: isOldRun(), IsThirdModel: isOldRun() || steering.Number("DISK_MODEL") == 3,
		LogFiles: logFiles(), ReportsUses: control() == readBack,
	})
	steering.Record("up", fmt.Sprintf(`"server":%d,"life":%d,"voter":%t,"async_disk":true,"stored_until":%d`,
		s.id, w.starts, slices.Contains(w.Members, s.id), s.storedUntil))
	if s.isDamaged {
		recordDiskError(w.starts, damaged)
	}
	w.noteLife(s, "start")
	if s.lives > 1 {
		noteEvent(meaning{Kind: "restart"}, object{"server": s.id}, "server %d restarts", s.id)
	}
	w.network.Start(s.id, w.starts)
	options.Start[link.Network] = w.network.Settings(s.id)
	setup := protocol.Setup{
		ID: s.id, Life: max(s.lives, 1), Members: w.Members, Addresses: w.Addresses, Seed: seed, IsDurable: w.DurableMachine, ClockOffset: s.clockOffset,
	}
	s.life = &life{number: w.starts, began: now(), process: w.launch(options, setup)}
	s.life.process.SetDrift(s.drift)
	for _, kind := range []string{slowDisk, slowApply} {
		if w.weather[kind] != nil {
			w.applyWeather(kind, s)
		}
	}
	s.disk.Watch(steering.Setting("SCHEDULE") != "") // a replay may time a crash by a step on a file
	w.planner.afterStart(s)
}

func (w *world) noteLife(s *server, event string) {
	note("life", object{"server": s.id, "life": s.lives, "event": event})
}

// stop ends a life, and notes what its files have lost.
// The event, such as kill or power, decides whether unsynced writes survive.
func (w *world) stop(s *server, event string) {
	w.warnOfLongLock(s.life)
	s.life.process.Kill()
	// Decide up to where in the wire the terms that this life has shown must be on its disk.
	switch {
	case s.disk.Inherits(): // it may show a term that it has read, and need not sync that until it relies on it
	case s.life.hasDiskError:
		s.storedUntil = s.life.storedUntil
	default:
		s.storedUntil = w.settledLine()
		note("settled", object{"server": s.id, "life": s.lives, "until": milliseconds(w.settledTime())})
	}
	s.life = nil
	steering.Record("down", fmt.Sprintf(`"server":%d`, s.id))
	w.noteLife(s, event)
	var losses disk.Losses
	take := func(lost disk.Losses, err error) {
		if losses = append(losses, lost...); err != nil {
			giveUp("cannot simulate the crash of server %d: %v", s.id, err)
		}
	}
	seed := stream(w.seed, power, s.id, s.lives)
	if event == tornRecord {
		if take(s.disk.TearRecord(seed)); len(losses) > 0 {
			w.markDamaged(s, tornRecord)
		}
	}
	if event == power || event == tornRecord {
		w.network.PowerOff(s.id)
		// While a run is shortened, w.spared names the kinds of files that stay whole.
		take(s.disk.PowerLoss(seed, func(name string) bool { return slices.Contains(w.spared, disk.FormOf(name)) }))
	} else {
		w.network.Kill(s.id)
		take(s.disk.Evict())
		take(nil, s.disk.Kill())
	}
	s.isTorn = slices.ContainsFunc(losses, func(loss disk.Loss) bool { return loss.IsTorn })
	if slices.ContainsFunc(losses, func(loss disk.Loss) bool { return loss.NeedsBarePOSIX }) {
		w.noteCondition("bare POSIX")
	}
	for _, loss := range losses {
		note("loss", object{
			"server": s.id, "life": s.lives, "at": now(), "file": loss.File, "form": disk.FormOf(loss.File), "text": disk.Losses{loss}.String(),
			"bytes": ifElse(loss.WasInMemory, 0, loss.Bytes), "change": loss.Call, "sqlite": loss.IsSQLite,
		})
	}
	if len(losses) > 0 {
		w.noteCondition("lost write")
		noteEvent(meaning{Kind: "loss"}, object{"server": s.id}, "server %d loses %s", s.id, losses)
	}
}

// ended handles a process that has ended by itself.
func (w *world) ended(s *server, ending link.Ending) {
	s.life.hasEnded = true
	switch {
	case ending.Kind == link.Refused:
		w.refuseWith(refusal{Problem: refusalText(ending), IsMistake: true})
	case (ending.Kind == link.Panic || ending.Kind == link.Fatal) && slices.ContainsFunc(ending.Stack, isOfSupervisor):
		panic("the supervisor has crashed:\n" + ending.Output)
	// To end after a fault of the disk is correct, even by a panic.
	case (s.life.hasDiskError || s.isDamaged) && slices.Contains([]link.Kind{link.Exit, link.Panic, link.Fatal}, ending.Kind):
		w.stopped(s, ending)
	case ending.Kind == link.Exit:
		w.exited(s, ending)
	// These are limits of the simulation, and no bugs of the Raft.
	case ending.Kind == link.Unsure, ending.Kind == link.Unsupported:
		w.fail(s, string(ending.Kind), ending)
	// Before any fault, a failed start is a mistake in the setup.
	case !s.life.isStarted && !w.hasInjected:
		w.refuseEnding(fmt.Sprintf("server %d does not start", s.id), ending)
	case ending.Kind == link.Spin:
		w.fail(s, "spin", ending)
	case ending.Kind == link.Memory:
		w.fail(s, "memory", ending)
	default:
		w.fail(s, "panic", ending)
	}
}

func isOfSupervisor(frame scheduler.Frame) bool {
	return strings.HasPrefix(frame.Function, "raftref/goroutines/supervisor.")
}

// recovered handles a panic that a server has recovered. If the server then ends, that is the finding.
func (w *world) recovered(s *server, data []byte) {
	var panicked protocol.Recovered
	if err := json.Unmarshal(data, &panicked); err != nil {
		giveUp("cannot read a server's report: %v", err)
	}
	life := s.life
	w.after(time.Microsecond, func() {
		if s.life == life && !life.hasDiskError && !s.isDamaged {
			w.fail(s, "recovered", link.Ending{Message: panicked.Message, Stack: panicked.Stack})
		}
	})
}

// fail ends the run because of one server.
func (w *world) fail(s *server, kind string, ending link.Ending) {
	w.noteLife(s, "failure")
	var stack strings.Builder
	for _, frame := range ending.Stack {
		fmt.Fprintf(&stack, "%s(...)\n\t%s:%d\n", frame.Function, frame.File, frame.Line)
	}
	note("failure", object{
		"server": s.id, "life": s.lives, "kind": kind, "message": ending.Message, "stack": stack.String(), "output": lastOutput(ending),
	})
	w.finish()
}

// lastOutput returns the last lines that a server has printed, without Go's traceback, which has
// addresses.
func lastOutput(ending link.Ending) string {
	text, _, _ := strings.Cut(ending.Output, "\ngoroutine ")
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-8):], "\n")
}

// refusalText returns the message of an ending, with the first calls in the user's code.
func refusalText(ending link.Ending) string {
	var calls []string
	for _, frame := range ending.Stack {
		isSupervisorsMain := strings.HasSuffix(frame.File, "/supervisor/main/main.go")
		if frame.IsUsers() && !isSupervisorsMain && len(calls) < 4 {
			calls = append(calls, frameText(frame))
		}
	}
	if len(calls) == 0 {
		return ending.Message
	}
	return fmt.Sprintf("%s.\nStack: %s", strings.TrimSuffix(ending.Message, "."), strings.Join(calls, " < "))
}

func frameText(frame scheduler.Frame) string {
	return fmt.Sprintf("%s (%s:%d)", path.Base(frame.Function), path.Base(frame.File), frame.Line)
}

// printedText returns the last output of a process, as the details of a refusal.
func printedText(ending link.Ending) string {
	if printed := lastOutput(ending); printed != "" {
		return "\nIts last output:\n  " + strings.ReplaceAll(printed, "\n", "\n  ")
	}
	return ""
}

// refuseEnding ends a run in which a server has ended without any fault.
func (w *world) refuseEnding(problem string, ending link.Ending) {
	r := refusal{Problem: problem + ", although there is no fault: " + refusalText(ending), Details: printedText(ending)}
	if ending.Kind == link.Exit && ending.Code == 0 {
		r.Advice = advise("stay-in-foreground")
	}
	w.refuseWith(r)
}
