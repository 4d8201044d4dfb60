// This file has the world's scripts for the scenes that model_check/scenes.py lists. A scene steers the
// cluster into one situation, its goal, and calls reach with its name only if the run shows that. It has
// several ways to do so, and draws their details. A script only chooses items, the faults and clients'
// calls that make up a run's schedule, so that schedule repeats it.

package main

import (
	"slices"

	"raftref/goroutines/protocol"
	"raftref/goroutines/steering"
)

// With the bit isPatient in its seed, a scene first gives a cluster all the time that it may need to form.
const isPatient = 1 << 55

const (
	blackoutScene        = "blackout"
	rivalsScene          = "rivals"
	restartedVoterScene  = "restarted-voter"
	bareQuorumScene      = "bare-quorum"
	earlyReadScene       = "early-read"
	deposedLeaderScene   = "deposed-leader"
	minorityScene        = "minority"
	overwriteScene       = "overwrite"
	figure8Scene         = "figure-8"
	evenSplitScene       = "even-split"
	catchUpScene         = "catch-up"
	lateSnapshotScene    = "late-snapshot"
	lostReplyScene       = "lost-reply"
	manyLivesScene       = "many-lives"
	deadConnectionsScene = "dead-connections"
	crashAmidWritesScene = "crash-amid-writes"
	failedStartScene     = "failed-start"
	changedMembersScene  = "changed-members"
	steadyLoadScene      = "steady-load"
)

// A need is something that a Raft or its adapter must have.
type need func(*world) bool

func majority(w *world) bool         { return len(w.Members) >= 3 }
func peers(w *world) bool            { return len(w.Members) >= 2 }
func evenSize(w *world) bool         { return len(w.Members)%2 == 0 || len(w.Members) == w.settings.Servers }
func freezes(w *world) bool          { return w.allows(protocol.LongPauses) }
func badClocks(w *world) bool        { return w.mayJump() || w.ClockDrift > 0 }
func readErrors(w *world) bool       { return w.DiskFaults&protocol.ReadErrors != 0 }
func readableMessages(w *world) bool { return w.hasDecoded }
func compaction(w *world) bool       { return w.mayTakeSnapshots() || w.has[protocol.Call] }
func changes(w *world) bool          { return w.has[protocol.Add] && len(w.Spares) > 0 }
func part(name string) need          { return func(w *world) bool { return w.has[name] } }

var (
	restarts  need = (*world).mayRestart
	files     need = (*world).storesState
	snapshots need = (*world).mayTakeSnapshots
	padded    need = (*world).mayPad
)

// A scene has the ways to one goal.
type scene struct {
	name  string
	needs []need
	ways  []way
	// retries is how often one run repeats a way that misses the goal, and how many others it then tries.
	retries int
	// usualMiss is the reason why it misses its goal, if no step of its script has failed.
	usualMiss string
}

// A way is a script, and the settings under which it can work.
type way struct {
	play  func(*planner)
	needs []need
	// servers and thresholds, unless empty, have the values from which the settings are drawn.
	servers, thresholds []float64
	hasHardDisks        bool
	seeksLeaks          bool
	// hasAllChoices takes the harsh side of all that Linux leaves open; see choices.go.
	hasAllChoices bool
	// isLast says that no random faults may follow.
	isLast bool
}

// These are choices of the snapshot threshold. A snapshot would replace the entries that some ways are about.
var (
	low  = []float64{2, 5, 5, 12}
	high = []float64{40, neverCompacts, neverCompacts}
	none = []float64{neverCompacts}
)

const (
	leadersMinority, secondMinority, thirdMinority = 0, 1, 2
	afterWriteback, withoutWriteback               = true, false
	atLeader, atFollower                           = true, false
	atStore, atAnswer                              = true, false
	amidDeletion, atAcknowledgement                = true, false
	lateReply, timelyReply                         = true, false
	// bothLoseReplies is the number of the way in which first a follower and then the leader loses a reply.
	bothLoseReplies = 1
)

// minorityWay returns the way that takes one minority away. The three together have every server.
func minorityWay(number int, kind string, needs ...need) way {
	return way{play: func(p *planner) { p.loseMinority(number, kind) }, needs: needs, isLast: true}
}

// transferWay returns the way that disturbs the transfer of a large snapshot to a follower.
func transferWay(disturb func(*planner, *server), needs ...need) way {
	play := func(p *planner) { p.interruptTransfer(disturb) }
	return way{play: play, needs: append(needs, padded, snapshots), servers: []float64{3}, thresholds: []float64{5}, isLast: true}
}

// scenes returns all scenes. It is a function because the scripts of random runs refer to it in turn.
func scenes() []scene {
	return []scene{
		{name: blackoutScene, needs: []need{restarts}, ways: []way{
			{play: func(p *planner) { p.blackOut(afterWriteback) }, thresholds: none, hasHardDisks: true},
			{play: func(p *planner) { p.blackOut(withoutWriteback) }},
			// The log has outgrown its first page, and perhaps its first file.
			{play: func(p *planner) { p.runLoad(120, 3*p.w.unit); p.blackOut(afterWriteback) }, thresholds: none, hasHardDisks: true},
			{play: (*planner).blackOutSegments, needs: []need{padded}, servers: []float64{3}, thresholds: none, hasHardDisks: true},
		}},
		{name: rivalsScene, needs: []need{majority}, retries: 2, ways: []way{
			{play: func(p *planner) { p.contest(atOnceToo, noCrash) }},
			{play: (*planner).standAgain},
			{play: func(p *planner) { p.contest(afterwards, noCrash) }},
			{play: func(p *planner) { p.contestAfterHeartbeat(earlyHeartbeat) }, needs: []need{restarts}, servers: []float64{3}},
			{play: (*planner).askEachOther, servers: []float64{3}},
			{play: (*planner).stepDown, needs: []need{freezes}},
			{play: func(p *planner) { p.contestAfterHeartbeat(lateHeartbeat) }, needs: []need{restarts}, servers: []float64{3}},
		}},
		{name: restartedVoterScene, needs: []need{majority, restarts}, retries: 2, ways: []way{
			{play: func(p *planner) { p.contest(afterwards, p.hardCrash()) }, hasHardDisks: true},
			{play: func(p *planner) { p.contest(halted, p.hardCrash()) }, hasHardDisks: true},
			{play: func(p *planner) { p.contest(atOnceToo, p.anyCrash()) }},
			{play: func(p *planner) { p.contest(reconnected, p.hardCrash()) }, hasHardDisks: true},
		}},
		{name: bareQuorumScene, needs: []need{majority}, retries: 1, ways: []way{
			{play: func(p *planner) { p.crashWitness(atFollower) }, thresholds: high, hasHardDisks: true},
			{play: func(p *planner) { p.crashWitness(atLeader) }, needs: []need{restarts}, thresholds: high, hasHardDisks: true},
			{play: func(p *planner) { p.askWitness(p.leaveOut(p.drawLag())) }},
			// The outdated log is the longer one.
			{play: func(p *planner) { p.askWitness(p.replaceLeader(func() { p.pileUp(12) }, nothing)) }},
			{play: (*planner).meetDeposedLeader},
			{play: (*planner).overtakeRequest, thresholds: high},
			{play: (*planner).missElection, needs: []need{restarts}, servers: []float64{5}, thresholds: high},
		}},
		{name: earlyReadScene, needs: []need{majority, part(protocol.Read)}, retries: 2, ways: []way{
			{play: func(p *planner) { p.readEarly(atStore, int(p.Pick(0, 2))) }},
			// One batch cannot bring the voters up to date.
			{play: func(p *planner) { p.readEarly(atStore, int(p.Pick(70, 140))) }, thresholds: none},
			{play: func(p *planner) { p.readEarly(atAnswer, p.drawLag()) }},
		}},
		{name: deposedLeaderScene, needs: []need{majority, part(protocol.Read)}, retries: 1, ways: []way{
			{play: (*planner).awaitReplies},
			{play: func(p *planner) { p.outliveLease(back) }, needs: []need{badClocks}},
			{play: func(p *planner) { p.outliveLease(ahead) }, needs: []need{badClocks}},
			{play: func(p *planner) { p.outliveLease(standstill) }, needs: []need{freezes}},
			{play: (*planner).bypassLeader},
		}},
		{name: minorityScene, needs: []need{majority}, usualMiss: "the majority has not committed and read while the others were away", ways: []way{
			minorityWay(leadersMinority, kill),
			minorityWay(secondMinority, kill),
			minorityWay(thirdMinority, partition),
			minorityWay(leadersMinority, partition),
			{play: func(p *planner) { p.loseMinority(leadersMinority, partition) }, servers: []float64{5}, isLast: true},
			minorityWay(secondMinority, freeze, freezes),
			minorityWay(leadersMinority, freeze, freezes),
			minorityWay(secondMinority, slowDisk, files),
			{play: (*planner).leaveRivals, servers: []float64{3}, isLast: true},
			{play: (*planner).outlastFollower, needs: []need{restarts}, servers: []float64{3}, thresholds: []float64{600, neverCompacts}, isLast: true},
		}},
		{name: overwriteScene, needs: []need{majority}, retries: 1, ways: []way{
			{play: func(p *planner) { p.overwriteBacklog(p.Chance(0.5)) }, thresholds: none},
			{play: (*planner).overwriteLongTerm, thresholds: none},
			{play: func(p *planner) { p.overwriteBacklog(p.Chance(0.5)) }, thresholds: low},
			{play: (*planner).overwriteLarge, needs: []need{padded}, thresholds: none},
			{play: (*planner).overwriteAndRestart, needs: []need{restarts, snapshots}, thresholds: []float64{5}},
			{play: (*planner).overwriteChange, needs: []need{part(protocol.Remove)}, servers: []float64{4}, thresholds: none},
			{play: (*planner).overwriteAcrossSegments, servers: []float64{3}, thresholds: none},
			{play: func(p *planner) { p.leadAgain(lateReply) }, servers: []float64{5}, thresholds: none},
			{play: func(p *planner) { p.leadAgain(timelyReply) }, servers: []float64{5}, thresholds: none},
			{play: func(p *planner) { p.overwriteBehindSnapshot(atAcknowledgement) }, needs: []need{snapshots, part(protocol.Applied)}, servers: []float64{3}, thresholds: []float64{14, 20}},
			{play: (*planner).overwriteAndCrash, needs: []need{restarts}, thresholds: high, hasHardDisks: true},
			{play: func(p *planner) { p.overwriteSegments(atAcknowledgement) }, needs: []need{padded, restarts}, servers: []float64{3}, thresholds: none},
			{play: func(p *planner) { p.overwriteBehindSnapshot(amidDeletion) }, needs: []need{restarts, snapshots, part(protocol.Applied)}, servers: []float64{3}, thresholds: []float64{14, 20}},
			{play: func(p *planner) { p.overwriteSegments(amidDeletion) }, needs: []need{padded, restarts}, servers: []float64{3}, thresholds: none},
		}},
		{name: figure8Scene, needs: []need{majority}, retries: 1, ways: []way{
			{play: func(p *planner) { p.passOnOldEntries(int(p.Pick(1, 4))) }, thresholds: high},
			{play: func(p *planner) { p.passOnOldEntries(int(p.Pick(40, 70))) }, thresholds: none},
			{play: func(p *planner) { p.passOnOldEntries(int(p.Pick(70, 140, 270))) }, thresholds: none},
		}},
		{name: evenSplitScene, needs: []need{peers, evenSize}, ways: []way{
			{play: (*planner).splitEvenly, servers: []float64{4}},
		}},
		{name: catchUpScene, needs: []need{majority}, ways: []way{
			{play: (*planner).missSnapshot, thresholds: low},
			{play: func(p *planner) { p.missCommands(longValueSize, 3<<10, 40<<10, 70<<10, 1100<<10) }, needs: []need{padded}, thresholds: none},
			{play: func(p *planner) { p.missCommands(20<<10, 20<<10, 70<<10, 200<<10) }, needs: []need{padded}, thresholds: []float64{2}},
			{play: (*planner).missMebibytes, needs: []need{padded, snapshots}, servers: []float64{3}, thresholds: []float64{largeCommands}},
			{play: (*planner).missThousands, servers: []float64{3}, thresholds: []float64{600, neverCompacts, neverCompacts}},
			{play: func(p *planner) { p.crashBehind(kill) }, needs: []need{restarts, part(protocol.Applied)}, servers: []float64{3}, thresholds: none},
			{play: (*planner).breakTransfers, needs: []need{snapshots}, thresholds: []float64{120}, isLast: true},
			{play: func(p *planner) { p.crashBehind(p.anyCrash()) }, needs: []need{restarts, part(protocol.Applied)}, servers: []float64{3}, thresholds: none},
			transferWay(func(p *planner, s *server) { p.restart(p.anyCrash(), s) }, restarts),
			transferWay(func(p *planner, s *server) { p.dropQueued(p.leader, s) }),
			transferWay((*planner).renewSnapshot),
			transferWay((*planner).replaceSender),
			{play: (*planner).missMebibytes, needs: []need{padded}, servers: []float64{3}, thresholds: none},
		}},
		{name: lateSnapshotScene, needs: []need{majority, snapshots, readableMessages}, usualMiss: "no snapshot was sent to the follower, or it has got no further before that arrived", ways: []way{
			{play: (*planner).delaySnapshot, thresholds: []float64{12, 20}},
		}},
		{name: lostReplyScene, needs: []need{majority, part(protocol.Write)}, ways: []way{
			{play: func(p *planner) { p.loseReplies(atLeader) }, thresholds: none},
			{play: func(p *planner) { p.loseReplies(atFollower); p.loseReplies(atLeader) }, thresholds: low},
			{play: func(p *planner) { p.loseReplies(atFollower) }, thresholds: high},
		}},
		{name: manyLivesScene, needs: []need{restarts}, ways: []way{
			{play: (*planner).meetChoices, thresholds: []float64{5}, hasAllChoices: true},
			{play: (*planner).restartAll},
		}},
		{name: deadConnectionsScene, needs: []need{peers, (*world).maySwallow}, usualMiss: "no server has sent data on a dead connection", ways: []way{
			{play: func(p *planner) { p.loseConnections(p.followers()[:1]) }},
			{play: func(p *planner) { p.loseConnections(p.w.servers) }},
		}},
		{name: crashAmidWritesScene, needs: []need{restarts, compaction}, usualMiss: "the servers have made no step on their files but those of a plain write", ways: []way{
			{play: (*planner).interruptSnapshots, servers: []float64{3}, thresholds: []float64{5}},
		}},
		{name: failedStartScene, needs: []need{majority, restarts, readErrors}, usualMiss: "no server has read a file as it started", ways: []way{
			{play: (*planner).failEachRead, servers: []float64{3}, thresholds: []float64{5}},
		}},
		{name: changedMembersScene, needs: []need{majority}, usualMiss: "no change of the members was confirmed", ways: []way{
			{play: (*planner).removeLeader, needs: []need{part(protocol.Remove)}, isLast: true},
			{play: (*planner).missChanges, needs: []need{changes, snapshots}, servers: []float64{3}, thresholds: low, isLast: true},
			{play: (*planner).crashAmidChanges, needs: []need{changes, restarts}, servers: []float64{3}, thresholds: high, isLast: true},
			{play: (*planner).deposeAmidChanges, needs: []need{changes}, isLast: true},
			{play: (*planner).removeUnheardLeader, needs: []need{part(protocol.Remove)}, servers: []float64{3}, isLast: true},
			{play: (*planner).removeBothFollowers, needs: []need{part(protocol.Remove)}, servers: []float64{3}, isLast: true},
			{play: (*planner).leaveOneMember, needs: []need{part(protocol.Remove)}, servers: []float64{3}, hasHardDisks: true, isLast: true},
			{play: (*planner).changeInTwoTerms, needs: []need{part(protocol.Remove)}, servers: []float64{4}, isLast: true},
			{play: (*planner).compactChanges, needs: []need{changes, restarts, snapshots}, servers: []float64{3}, thresholds: low, isLast: true},
		}},
		{name: steadyLoadScene, usualMiss: "no write was committed", ways: []way{
			{play: (*planner).keepBusy, servers: []float64{3}, seeksLeaks: true, isLast: true},
		}},
	}
}

// sceneNamed returns the scene with this name, or nil.
func sceneNamed(name string) *scene {
	all := scenes()
	if index := slices.IndexFunc(all, func(it scene) bool { return it.name == name }); index >= 0 {
		return &all[index]
	}
	return nil
}

// chosenScene returns the scene of this run, or nil. A replay follows its schedule instead.
func chosenScene() *scene {
	return ifElse(steering.Setting("SCHEDULE") == "", sceneNamed(steering.Setting("SCENE")), nil)
}

func (s *scene) chosenWay() *way { return &s.ways[int(steering.Number("WAY"))%len(s.ways)] }

// adjust changes the settings that the seed has drawn to those that the way needs.
func (way *way) adjust(chosen *settings, d steering.Dice) {
	if way.servers != nil {
		chosen.Servers = int(d.Pick(way.servers...))
	}
	if way.thresholds != nil {
		chosen.SnapshotThreshold = int(d.Pick(way.thresholds...))
	}
	chosen.HasHardDisks, chosen.SeeksLeaks = way.hasHardDisks || d.Chance(0.15), way.seeksLeaks
}

// playable returns the numbers of the ways whose needs the Raft meets.
func (s *scene) playable(w *world) (numbers []int) {
	for number, way := range s.ways {
		if !slices.ContainsFunc(slices.Concat(s.needs, way.needs), func(isMet need) bool { return !isMet(w) }) {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// playableWays returns those numbers for each scene that has any, and shownGoals the names of the scenes
// whose goals this run has shown.
func (w *world) playableWays() map[string][]int {
	ways := map[string][]int{}
	for _, s := range scenes() {
		if numbers := s.playable(w); numbers != nil {
			ways[s.name] = numbers
		}
	}
	return ways
}

func (w *world) shownGoals() []string {
	names := []string{}
	for _, s := range scenes() {
		if w.reached[s.name] {
			names = append(names, s.name)
		}
	}
	return names
}

// playScene plays the way that the checker has chosen. Other things may go wrong meanwhile, and random
// faults may follow.
func (p *planner) playScene(s *scene) {
	w := p.w
	if w.seed&isPatient != 0 {
		w.await(w.patience(), func() bool { return false })
	}
	isLast := s.chosenWay().isLast
	if !isLast && p.Chance(0.25) {
		p.drawWeather(steering.MessageFaults{}, 10*w.unit)
	}
	p.play(s, int(steering.Number("WAY"))%len(s.ways))
	if !isLast && p.Chance(0.2) {
		p.phase()
	}
}

// play plays a scene in one way. As long as it misses its goal, it repeats that way, and then tries others.
func (p *planner) play(s *scene, number int) {
	for attempt := range 1 + 2*s.retries {
		p.perform(func(p *planner) {
			// After a change of the members, the world does not know which servers are a majority.
			if p.w.conditions[membershipChange] || !p.settle() {
				return
			}
			if p.needs(slices.Contains(s.playable(p.w), number), "the cluster has lacked what the scene needs, such as its size") {
				p.w.setback = ""
				s.ways[number].play(p)
			}
		})
		// Most misses are by chance, such as who times out first, and another way may show other bugs.
		if attempt < s.retries && !p.w.reached[s.name] {
			continue
		}
		// A way that fixes the size of the cluster needs that, or is costly.
		others := slices.DeleteFunc(s.playable(p.w), func(other int) bool { return s.ways[other].servers != nil })
		if p.w.reached[s.name] || len(others) == 0 {
			return
		}
		number = others[(slices.Index(others, number)+1)%len(others)]
	}
}

// playClassicScene opens a random run with one of the scenes about elections and commits.
func (p *planner) playClassicScene() {
	names := []string{rivalsScene, restartedVoterScene, bareQuorumScene, earlyReadScene, deposedLeaderScene}
	s := sceneNamed(names[p.Intn(len(names))])
	if numbers := s.playable(p.w); numbers != nil {
		s.retries = 0
		p.play(s, numbers[p.Intn(len(numbers))])
	}
}
