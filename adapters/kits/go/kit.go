// This file has the types by which an adapter describes its Raft library to the checker raft-ref.
//
// The adapter implements Node around one server of the library, and passes a Library to Run. Each
// optional interface that the node also implements, such as Compactor, declares a feature. Status,
// Message and Entry restate the library's own types in the terms of the Raft paper, in which
// raft-ref checks them. M and E are the library's types for a message and a log entry.

package kit

import "raftref/kit/protocol"

// Library describes a Raft to the kit.
type Library[N Node[M], M, E any] struct {
	Name string
	// Start starts a server from the host's disk, at first and after each crash. The server must be
	// deterministic, and no goroutine may influence it.
	Start func(*Host[M, E]) N
	// Stop ends the goroutines that Start has begun. The kit calls it when it drops a node, as at a
	// crash. Its calls of the host have no effect, and its panic is ignored. It is optional.
	Stop func(N)
	// Features returns what the library does under a server's settings. It is optional.
	Features        func(Settings) Features
	DescribeMessage func(M) Message[E]
	// DescribeEntry also gets the members before the entry, for a change that names only a
	// difference. Its Voters are nil when the kit needs only the index.
	DescribeEntry func(entry E, before Members) Entry

	// LastIndex returns the last index of the log in memory. Give it if the library drops entries
	// that stay on its disk until later entries replace them. It is optional.
	LastIndex func(N) uint64
	// DiskFaults has the faults that the storage can have: errors where its interface returns them,
	// each order that it does not rule out, and the damage that the library claims to survive.
	DiskFaults DiskFaults
	// Log returns the entries in memory and the entry before them; those of [Host.Disk] if the library
	// keeps no copy. After an error, the kit cannot tell them from the disk. [WriteErrors] and
	// [SyncErrors] need it, unless the node is a [Batcher].
	Log func(N) (base Position, entries []E)
	// Backlog and ApplyNext let the library's own apply queue take the place of the kit's. Backlog
	// counts its items, and ApplyNext lets the library take the first of them. [Host.Apply] and
	// [Host.Restore] then act at once: call them from the state machine. Both are optional.
	Backlog   func(N) int
	ApplyNext func(N)
	// ChangeLearner adds or removes a learner, in a library that changes its voters only as a
	// [JointChanger]. It takes the place of [Changer], and is optional.
	ChangeLearner func(N, Change)
	// ForceElection asks for an election without a pre-vote, in any role. It is optional.
	ForceElection func(N)

	// SwapElapsed sets the time since the election timer was reset, in ticks or any small unit, and
	// returns the old value. With it, raft-ref checks which events reset the timer. It is optional.
	SwapElapsed func(node N, elapsed int) int
	// DrawTimeout returns the election timeout of a new server, with the randomness of production.
	// With it, raft-ref checks that timeouts vary. It is optional.
	DrawTimeout func(Settings) int

	// Ignore has the fields that do not influence a node, as "field" or "type.field": random
	// timeouts, statistics, caches. The kit compares states by all other fields, private fields too.
	Ignore []string
	// Types has a value of each type that an interface within M can hold.
	Types []any
	// Calls are further calls of the library, and faults, which the searches cause at any time.
	Calls []Call[N]
	// Promises are the documented guarantees that the node checks with [Host.Require].
	Promises []Promise
	// LeftOut has a phrase for each part of the library that is not exercised. A pass names them.
	LeftOut []string
	// StepsPerSecond scales the simulated runs; lower it if they take long. The default is 50,000.
	StepsPerSecond int
}

// Node is one running server. A panic counts as a crash of the library; but see [Host.Stop].
type Node[M any] interface {
	// Step passes a message to the library.
	Step(from uint64, message M)
	// Timeout lets one timer expire, and no other. See [Tick].
	Timeout(Timer)
	// Propose submits a command in any role. It returns false only if the library has refused the
	// command, so that it will never be applied.
	Propose(command []byte) bool
	Status() Status
}

// Flusher is a node whose library collects its work, as in a Ready or an Update. A library that
// calls its storage and transport by itself needs no Flush: let those call the [Host].
type Flusher interface {
	// Flush hands one batch of work to the host, and returns whether there was any. After each
	// event, the kit calls it until it returns false.
	Flush() bool
}

// Batcher is a [Flusher] that can show its work before Flush. The kit then also lets the work of
// several events gather in one batch. Only a Batcher may put off Flush, such as until Done.
type Batcher[M, E any] interface {
	// Unflushed returns the library's unstable snapshot (or nil) and entries, which may include
	// those being saved, and the messages that it has not handed out.
	Unflushed() (*Snapshot, []E, []M)
}

// Continuer is a node that uses [Host.AfterSave] or [Host.AfterApply].
type Continuer interface {
	Done(token any)
}

// Applier is a node that must act when the apply thread reaches an entry, as for a change.
// During the call, [Host.Machine] is still the state before the entry.
type Applier[E any] interface {
	Applied(entry E)
}

// Restorer is a node that must act when the apply thread has loaded a leader's snapshot.
type Restorer interface {
	Restored(Snapshot)
}

// Compactor declares snapshots (§7).
type Compactor interface {
	// Compact takes the snapshot, discards the log up to index, and calls [Host.SaveCompaction]; or
	// it declines. The snapshot may be ahead of index. Either of them may be as in the last call.
	Compact(snapshot Snapshot, index uint64)
}

// SnapshotReporter is a node whose transport tells the library how sending a snapshot has ended.
type SnapshotReporter interface {
	SnapshotSent(peer uint64, succeeded bool)
}

// UnreachableReporter is a node whose transport tells the library that it could not send.
type UnreachableReporter interface {
	Unreachable(peer uint64)
}

// Reader declares reads that a round of heartbeats confirms (dissertation §6.4).
type Reader interface {
	// Read begins a read, which [Host.ReadReady] ends. The id is unique in the cluster, and not 0.
	Read(id uint64)
}

// Changer declares changes of one member at a time (dissertation §4.1).
type Changer interface {
	// Change proposes a change at a leader. It may come too early, or change nothing. Pass it on,
	// unless the library cannot express it or leaves that check to its callers.
	Change(Change)
}

// JointChanger declares joint consensus (§6). As with a [Changer], a call may come too early.
type JointChanger interface {
	EnterJoint([]Change)
	LeaveJoint()
}

// MembersReporter is a node that can show the members by which the library counts its quorums.
// Wrong members are then found before they do harm.
type MembersReporter interface {
	Members() Members
}

// BatchProposer is a node whose library takes several proposals in one call, and checks the
// changes among them.
type BatchProposer interface {
	ProposeBatch([]Proposal)
}

// Transferrer declares the transfer of leadership (dissertation §3.10).
type Transferrer interface {
	Transfer(target uint64)
	// Transferee returns the target of a running transfer, or 0.
	Transferee() uint64
}

// Campaigner is a node whose application can ask for an election, in any role. If that call
// skips the pre-vote on purpose, give it as Library.ForceElection instead.
type Campaigner interface {
	Campaign()
}

// Features has what the methods of a node do not show. Only PreVote may differ between servers.
type Features struct {
	NoOp          bool // a new leader appends an empty entry
	PreVote       bool // dissertation §9.6
	Sticky        bool // a server that hears from a leader grants no vote (§6)
	CheckQuorum   bool // a leader steps down if no quorum answers
	FollowerReads bool // a follower asks its leader for a read index
	ReadRetries   bool // the application may repeat Read with the same id
	MayLoseReads  bool // an established leader may drop a read without notice, but not every read
	OwnAnswers    bool // the library answers its clients, through Host.Answer
	EmptyCommands bool // Propose and ProposeBatch may get a command without data

	MembersOnApply   bool // a change takes effect when it is applied, not when it is appended
	AutoLeave        bool // the library leaves a joint configuration by itself
	EmptyChanges     bool // EnterJoint may get no changes, or one that changes nothing
	UniqueIDs        bool // a removed server must never be added again
	StopsWhenRemoved bool // the application stops a removed server; the kit does so, but late
	// Bootstraps is whether the first members are entries that the library appends. The initial
	// disk then has no members; see Host.BootstrapVoters.
	Bootstraps bool
	// StartsOnJoin is whether a server that joins must be told if it is a learner. The kit then
	// starts it at its first message; see Host.JoinedAs.
	StartsOnJoin bool

	// ConcurrentCompaction is whether the log may be compacted while the library reads it. Let the
	// storage call Host.Race.
	ConcurrentCompaction bool
	// AppliesAtOnce is whether the library calls its state machine itself, which so cannot lag.
	AppliesAtOnce bool
	// DurableMachine is whether the state machine survives a crash. Each entry that is applied is then
	// a write, which the saves in [Applier.Applied] join, and [Disk.Applied] shows what a crash has
	// left. The library must go on with the next entry, or call Host.Restore in Start.
	DurableMachine bool
	// RecoversFromErrors is whether a server that does not stop at an error of its disk works again once
	// the disk does. Otherwise it may stay silent, and raft-ref restarts it before it demands progress.
	RecoversFromErrors bool
	// RepairsDamage is whether a server that starts despite [Damage] catches up with a leader.
	RepairsDamage bool
	// NewClustersOnly is whether a server cannot start from a term and a snapshot that the kit has
	// made up, with numbers of up to 53 bits and no Data.
	NewClustersOnly bool
}

// Status is the state of a server in memory. Vote and Leader are 0 for no server.
type Status struct {
	Role                       Role
	Term, Vote, Commit, Leader uint64
}

// Role is the role of a server. A learner is a Follower.
type Role uint8

// The roles.
const (
	Follower Role = iota
	Candidate
	Leader
	PreCandidate
)

// Message describes a message in the terms of the paper. Fields that its Kind lacks are ignored.
type Message[E any] struct {
	Kind Kind
	// Name is the library's name for the message, which reports show.
	Name           string
	To, Term       uint64
	Index, LogTerm uint64
	Commit         uint64
	CommitTerm     uint64 // of the entry Commit, if a message about votes can commit that entry
	Entries        []E
	Rejected       bool
	ByTransfer     bool // a RequestVote overrides stickiness
	Members        Members
	Read           uint64 // the id from Reader.Read
}

// Kind is the meaning of a message.
type Kind uint8

// The kinds, with their fields besides To and Term.
const (
	RequestVote        Kind = iota + 1 // Index and LogTerm of the last entry; ByTransfer
	RequestVoteReply                   // Rejected
	PreVote                            // Index and LogTerm of the last entry; Term is the proposed term
	PreVoteReply                       // Rejected; in a grant, Term is the proposed term
	AppendEntries                      // Index and LogTerm of the previous entry; Entries; Commit
	AppendEntriesReply                 // Rejected; Index of the last matching entry. Also answers a snapshot
	Heartbeat                          // Commit. It compares no logs; otherwise it is an AppendEntries
	HeartbeatReply                     // also any other reply that says nothing about the log
	InstallSnapshot                    // Index and LogTerm of its last entry; Members
	TimeoutNow                         // asks for an election, in a transfer
	ReadIndex                          // Read
	ReadIndexReply                     // Read; Index
	Forwarded                          // a command, a transfer, or anything else that no rule needs
	Other                              // may concern votes, logs or reads, so some rules cannot be checked

	// TermlessHeartbeat carries no term and no commit index. Its receiver may take the sender for
	// the leader. A reply without a term is Forwarded.
	TermlessHeartbeat
	// LastEntryReply is an AppendEntriesReply that neither accepts nor rejects. It has Index and
	// LogTerm of its sender's last entry, which the leader compares with its own log.
	LastEntryReply
)

// Entry describes a log entry. A no-op has neither Command nor Members.
type Entry struct {
	Index, Term uint64
	Command     []byte
	// Members is the whole configuration after a change; see [Members.With].
	Members Members
}

// Snapshot is a state machine that has applied the entries up to Index.
type Snapshot struct {
	Index, Term uint64
	Members     Members
	// Data is for what else the library keeps in a snapshot. It is nil in a snapshot that the kit
	// has made, and must not change once it is saved.
	Data any
}

// Proposal is a command, or a change if Change is not nil. A command is empty only with
// Features.EmptyCommands.
type Proposal struct {
	Command []byte
	Change  *Change
}

// Call is a further event at a node. It may come in any state, and then may do nothing.
type Call[N any] struct {
	Name, Description string
	// AtServer is whether the argument of Run is a server. Otherwise it is a number up to Max.
	AtServer bool
	Max      uint64
	// Arms is whether the call prepares a fault, which must strike only once.
	Arms bool
	// Run must not start an election, end the contact with a leader, read or propose.
	Run func(node N, argument uint64)
}

// Promise is a guarantee in the library's documentation.
type Promise = protocol.Promise

// Answer is a reply to the client of a command. It has the fields Command, Outcome, Index and Term.
// Outcome is [Accepted], [Committed] or [Refused]. Give no answer if the outcome is unknown, as
// after a timeout or a loss of leadership.
type Answer = protocol.Answer

// The values of Answer.Outcome.
const (
	Accepted  = "accepted"  // the command has the entry with Index and Term, and may be lost with it
	Committed = "committed" // the command is applied at Index
	Refused   = "refused"   // the command will never be applied
)

// Position is the index and the term of an entry.
type Position = protocol.Position

// Check panics if there is an error, which counts as a crash of the library. After an error of the
// disk, it is a stop; see [Host.Stop].
func Check(err error) {
	if err != nil {
		panic(err)
	}
}

// Must returns the value, or panics like [Check].
func Must[T any](value T, err error) T {
	Check(err)
	return value
}
