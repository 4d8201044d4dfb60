// This file starts an adapter, and tells raft-ref what the library under test can do. The author
// declares little: the events and features follow from the optional methods that the adapter's node
// has.

package kit

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"raftref/kit/protocol"
)

// setup is the part of a host that is the same in all runs with the same settings.
type setup[M, E any] struct {
	startNode       func(*Host[M, E]) Node[M]
	describeMessage func(M) Message[E]
	describeEntry   func(E, Members) Entry
	swapElapsed     func(Node[M], int) int
	// These are optional functions of the Library, or nil. queued is Backlog; applyQueued, ApplyNext.
	stop, applyQueued, forceElection func(Node[M])
	lastIndex                        func(Node[M]) uint64
	queued                           func(Node[M]) int
	changeLearner                    func(Node[M], Change)
	memoryLog                        func(Node[M]) (Position, []E)
	// prototype is the zero value of the node's type, which shows its methods.
	prototype     any
	codec         *codec
	fingerprinter *Fingerprinter
	events        []customEvent[M, E]
	buffer        []byte

	features                                             Features
	hasMembership, skipsPreVote, callsBackLate           bool
	hasSlowDisk, splitsWrites, hasSlowApply, flushesLate bool
	diskFaults                                           DiskFaults
	// hasStartEvent is whether the adapter has a fault after which a server may stop.
	hasStartEvent bool
}

// showsDisk reports whether the disk can differ from the memory.
func (s *setup[M, E]) showsDisk() bool {
	return s.hasSlowDisk || s.diskFaults&(WriteErrors|SyncErrors|TornRecords|BadRecords) != 0
}

func is[Interface any](node any) bool {
	_, implements := node.(Interface)
	return implements
}

// Run answers raft-ref's requests until its input ends. Call it from main.
func Run[N Node[M], M, E any](library Library[N, M, E]) {
	// raft-ref starts a process for each core, and runs leave much garbage on a small heap.
	runtime.GOMAXPROCS(1)
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
	protocol.Serve(library.handshake())
}

// handshake returns the function that answers the request "init".
func (l Library[N, M, E]) handshake() func(protocol.Cluster) (protocol.Adapter, error) {
	var prototype N
	common := setup[M, E]{
		startNode:       func(h *Host[M, E]) Node[M] { return l.Start(h) },
		describeMessage: l.DescribeMessage, describeEntry: l.DescribeEntry, prototype: prototype,
		codec: newCodec(l.Types), fingerprinter: hostFingerprinter(l.Ignore, l.DescribeMessage),
		hasMembership: is[Changer](prototype) || is[JointChanger](prototype),
		diskFaults:    l.DiskFaults, hasStartEvent: l.DiskFaults != 0 || len(l.Calls) > 0,
	}
	l.passFunctions(&common)
	isVerified := false
	return func(cluster protocol.Cluster) (adapter protocol.Adapter, err error) {
		if !isVerified {
			err = l.verify()
		}
		if err == nil {
			adapter, err = l.adapter(common, &cluster)
		}
		if err == nil && !isVerified {
			err = verifyStarts[M, E](adapter)
			isVerified = err == nil
		}
		return adapter, err
	}
}

// passFunctions gives a setup the optional functions, which it must call without knowing N.
func (l Library[N, M, E]) passFunctions(s *setup[M, E]) {
	onNode := func(function func(N)) func(Node[M]) {
		if function == nil {
			return nil
		}
		return func(node Node[M]) { function(node.(N)) }
	}
	s.stop, s.applyQueued, s.forceElection = onNode(l.Stop), onNode(l.ApplyNext), onNode(l.ForceElection)
	if l.SwapElapsed != nil {
		s.swapElapsed = func(node Node[M], elapsed int) int { return l.SwapElapsed(node.(N), elapsed) }
	}
	if l.LastIndex != nil {
		s.lastIndex = func(node Node[M]) uint64 { return l.LastIndex(node.(N)) }
	}
	if l.Log != nil {
		s.memoryLog = func(node Node[M]) (Position, []E) { return l.Log(node.(N)) }
	}
	if l.Backlog != nil {
		s.queued = func(node Node[M]) int { return l.Backlog(node.(N)) }
	}
	if l.ChangeLearner != nil {
		s.changeLearner = func(node Node[M], change Change) { l.ChangeLearner(node.(N), change) }
	}
}

// adapter returns the declarations and the servers for a cluster.
func (l Library[N, M, E]) adapter(common setup[M, E], cluster *protocol.Cluster) (protocol.Adapter, error) {
	// If memory and disk can differ, raft-ref must always see both.
	declared := slices.Clone(declaredSettings)
	mustShowDisk := l.LastIndex != nil
	if !mustShowDisk {
		declared = append(declared, slowDisk.declared)
	}
	declared = append(declared, splitWrites.declared, slowApply.declared)
	isBatcher := is[Batcher[M, E]](common.prototype)
	if isBatcher {
		declared = append(declared, lateFlush.declared)
	}
	isContinuer := is[Continuer](common.prototype)
	if isContinuer {
		declared = append(declared, slowCallbacks.declared)
	}
	settings, features := make([]Settings, len(cluster.Nodes)), make([]Features, len(cluster.Nodes))
	for i, id := range cluster.Nodes {
		var err error
		settings[i], err = readSettings(cluster, id, declared)
		if err != nil {
			return protocol.Adapter{}, err
		}
		if l.Features != nil {
			features[i] = l.Features(settings[i])
		}
	}
	if err := common.adopt(features); err != nil {
		return protocol.Adapter{}, err
	}
	// These settings are shared, so the first server's value is that of all.
	common.hasSlowDisk = mustShowDisk || slowDisk.At(settings[0])
	common.splitsWrites = splitWrites.At(settings[0]) && common.hasSlowDisk
	common.hasSlowApply = slowApply.At(settings[0]) && !common.features.AppliesAtOnce
	common.events = common.builtInEvents()
	for _, call := range l.Calls {
		common.events = append(common.events, eventFor[N, M, E](call))
	}
	common.events = append(common.events, common.diskEvents()...)
	setups := make([]setup[M, E], len(settings))
	for i := range setups {
		setups[i] = common
		setups[i].skipsPreVote = common.features.PreVote && !features[i].PreVote
		setups[i].flushesLate = isBatcher && lateFlush.At(settings[i])
		setups[i].callsBackLate = isContinuer && common.hasSlowDisk && slowCallbacks.At(settings[i])
	}

	adapter := common.declarations()
	adapter.Name = l.Name
	adapter.LeftOut = l.LeftOut
	adapter.SimulationSpeed = cmp.Or(l.StepsPerSecond, 50_000)
	adapter.Promises = append(slices.Clone(l.Promises), stableEntries, durableLeader)
	for _, setting := range declared {
		adapter.Settings = append(adapter.Settings, setting.under(cluster))
	}
	if slices.ContainsFunc(declared, func(s *declaredSetting) bool { return s.wide != nil }) {
		adapter.Reports = append(adapter.Reports, wideLimits)
	}
	if l.DrawTimeout != nil {
		adapter.ElectionTimeouts = sampleTimeouts(settings, l.DrawTimeout)
	}
	adapter.NewServer = func(id uint64, origin Position) protocol.Server {
		return newServer(&setups[id-1], settings[id-1], origin)
	}
	adapter.StopServer = func(old protocol.Server) { old.(server[M, E]).stopNode() }
	adapter.Decode = setups[0].decodePayload
	return adapter, nil
}

// adopt takes the features of the servers as those of their cluster.
func (s *setup[M, E]) adopt(servers []Features) error {
	f := servers[0]
	f.PreVote = slices.ContainsFunc(servers, func(each Features) bool { return each.PreVote })
	for _, each := range servers {
		each.PreVote = f.PreVote
		if each != f {
			return fmt.Errorf("the servers differ in %s: declare its setting as Shared()", s.fingerprinter.difference(each, f))
		}
	}
	if f.AppliesAtOnce && s.queued != nil {
		return errors.New("a library with a Backlog does not apply at once: unset AppliesAtOnce")
	}
	// A feature counts once the node has the methods for it, so that an adapter can grow in steps.
	f.FollowerReads = f.FollowerReads && is[Reader](s.prototype)
	f.ReadRetries = f.ReadRetries && is[Reader](s.prototype)
	f.AutoLeave = f.AutoLeave && is[JointChanger](s.prototype)
	f.ConcurrentCompaction = f.ConcurrentCompaction && is[Compactor](s.prototype)
	f.StopsWhenRemoved = f.StopsWhenRemoved && s.hasMembership
	s.features = f
	return nil
}

// declarations returns the features, events and fields that the servers provide.
func (s *setup[M, E]) declarations() protocol.Adapter {
	a := protocol.Adapter{HarmlessKinds: []string{forwardedKind, termlessKind}}
	// Features select the rules that raft-ref checks. Reports name the optional events and fields
	// of the adapter protocol that the servers support. Both are lists of words.
	declare := func(isOn bool, features, reports string) {
		if isOn {
			a.Features = append(a.Features, strings.Fields(features)...)
			a.Reports = append(a.Reports, strings.Fields(reports)...)
		}
	}
	f, node := s.features, s.prototype
	declare(true, "", "applied redirect answers no_unknown_fetches")
	declare(!f.OwnAnswers, "", "assumed_answers")
	declare(!f.NewClustersOnly, "", "initial_snapshot")
	declare(s.showsDisk(), "", "disk sole_voter_waits")
	declare(s.diskFaults != 0, "", "restored")
	declare(f.RecoversFromErrors, "", "recovers_from_errors")
	declare(f.RepairsDamage, "", "repairs_damage")
	declare(s.splitsWrites, "", "split_writes")
	declare(s.hasSlowApply, "", "apply_turn")
	declare(s.swapElapsed != nil, "", "election_timer")
	declare(f.NoOp, "noop", "")
	declare(f.PreVote, "pre_vote", "")
	declare(f.Sticky, "sticky", "contact_lost")
	declare(f.CheckQuorum, "check_quorum", "quorum_check")
	declare(is[Transferrer](node), "transfer", "transfer transfer_timeout transferee")
	declare(is[Compactor](node), "snapshots", "compact")
	declare(is[SnapshotReporter](node), "", "resends_snapshots")
	declare(is[Reader](node), "read_index", "read")
	declare(is[Reader](node) && !f.MayLoseReads, "", "answers_every_read")
	declare(f.FollowerReads, "follower_reads", "")
	declare(s.hasMembership, "", "change")
	declare(s.hasMembership && is[MembersReporter](node), "", "members")
	declare(s.hasMembership && f.MembersOnApply, "members_on_apply", "")
	declare(is[Changer](node), "single_server_changes", "")
	declare(is[JointChanger](node), "joint_consensus", "")
	declare(f.AutoLeave, "auto_leave", "")
	if s.hasMembership && (f.UniqueIDs || f.StopsWhenRemoved) {
		a.Requires = []string{"unique_ids"}
	}
	for _, event := range s.events {
		a.Events = append(a.Events, event.CustomEvent)
	}
	return a
}

// verify returns an error if a part of the library is missing, or if the node nearly implements an
// optional interface. Go would take such a node silently, without the feature.
func (l Library[N, M, E]) verify() error {
	node := reflect.TypeFor[N]()
	if l.Name == "" || l.Start == nil || l.DescribeMessage == nil || l.DescribeEntry == nil {
		return errors.New("a kit.Library needs Name, Start, DescribeMessage and DescribeEntry")
	}
	if (l.Backlog == nil) != (l.ApplyNext == nil) {
		return errors.New("a kit.Library has only one of Backlog and ApplyNext: give both")
	}
	if prototype := *new(N); l.ChangeLearner != nil && (is[Changer](prototype) || !is[JointChanger](prototype)) {
		return errors.New("ChangeLearner is for a library that changes its voters only jointly: " +
			"give the node EnterJoint and LeaveJoint, and no Change")
	}
	if l.DiskFaults&(WriteErrors|SyncErrors) != 0 && l.Log == nil && !is[Batcher[M, E]](*new(N)) {
		return errors.New("after a failed write or sync, the disk does not show the log in memory: give Library.Log")
	}
	if l.DiskFaults&ReorderedCompletions != 0 && !is[Continuer](*new(N)) {
		return errors.New("ReorderedCompletions concerns Host.AfterSave: give the node the method Done(token any)")
	}
	if node.Kind() != reflect.Pointer {
		return fmt.Errorf("the node's type %v may hide optional methods: let Start return a pointer to a struct", node)
	}
	for _, pointer := range []any{
		new(Flusher), new(Batcher[M, E]), new(Continuer), new(Applier[E]), new(Restorer), new(Compactor),
		new(SnapshotReporter), new(UnreachableReporter), new(Reader), new(Changer), new(JointChanger),
		new(MembersReporter), new(BatchProposer), new(Transferrer), new(Campaigner), new(Clocked),
	} {
		optional := reflect.TypeOf(pointer).Elem()
		hasAny := false
		methods := []string{}
		for method := range optional.Methods() {
			_, has := node.MethodByName(method.Name)
			hasAny, methods = hasAny || has, append(methods, method.Name+strings.TrimPrefix(method.Type.String(), "func"))
		}
		if hasAny && !node.Implements(optional) {
			return fmt.Errorf("%v is nearly a kit.%s: give it exactly %s, or rename its method",
				node, typeName(optional), strings.Join(methods, " and "))
		}
	}
	return nil
}

// verifyStarts returns an error that names a field in which two new servers differ.
func verifyStarts[M, E any](adapter protocol.Adapter) error {
	const tries = 8
	first := adapter.NewServer(1, Position{}).(server[M, E])
	defer first.stopNode()
	for range tries {
		other := adapter.NewServer(1, Position{}).(server[M, E])
		field := first.fingerprinter.difference(first.node, other.node)
		other.stopNode()
		if field != "" {
			return fmt.Errorf("two new servers differ in a field: make it deterministic or, "+
				"if no step depends on it, add %q to Library.Ignore", field)
		}
	}
	return nil
}
