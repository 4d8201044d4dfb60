// Package protocol declares what the world and the adapter in a server's process tell each other.
// Each Setup, Request and Report is one JSON object.
package protocol

import (
	"fmt"
	"time"

	"raftref/goroutines/scheduler"
)

// The kinds of requests. The names of the clients' calls are also kinds of items in a schedule.
const (
	SlowApply = "slow" // lets each command keep the state machine busy for up to Timeout
	StepClock = "step" // adds Timeout, which may be negative, to the time of day
	// SetUp forms the cluster, and may be repeated until Timeout. It is also a part of an adapter.
	SetUp = "set-up"

	Write   = "write"
	Propose = "propose"
	Read    = "read"
	Local   = "local"
	Call    = "call" // Key names one of the adapter's further calls
	Add     = "add"
	Remove  = "remove"
	Delete  = "delete"
	ReadAll = "read-all"

	CompareAndSet = "cas" // its Answer has a Value only if it has set the key
)

// The parts that an adapter may have, besides the clients' calls.
const (
	Applied = "applied"
	State   = "state"
)

// The roles of a server.
const (
	Leader       = "leader"
	Candidate    = "candidate"
	PreCandidate = "pre-candidate"
	Follower     = "follower"
	Other        = "other"
)

// A Request goes from the world to a running server.
type Request struct {
	Kind       string
	ID         int           `json:",omitempty"`
	Key, Value string        `json:",omitempty"`
	Expected   string        `json:",omitempty"`
	Member     int           `json:",omitempty"`
	Timeout    time.Duration `json:",omitempty"`
}

// A Setup tells a new process which server it is.
type Setup struct {
	// Describe, unless 0, asks only for the Description of a cluster that has so many members by default.
	Describe  int
	ID, Life  int
	Members   []int
	Addresses map[int]string
	Options   map[string]string
	Seed      uint64
	// IsDurable is Config.DurableMachine.
	IsDurable         bool
	SnapshotThreshold int
	// ClockOffset is the sum of the steps of this server's time of day.
	ClockOffset time.Duration
	// IsOldRun repeats a run that 0.8.0 has saved, in which gettimeofday and time stop a program.
	IsOldRun bool `json:",omitempty"`
}

// A Report goes from a server to the world. It has one of its fields.
type Report struct {
	Description *Description `json:",omitempty"`
	Started     *Started     `json:",omitempty"`
	Answer      *Answer      `json:",omitempty"`
	Change      *Change      `json:",omitempty"`
	Applied     *Application `json:",omitempty"`
	// Recovered is a Recovered in JSON. The encoder makes maps for each type of struct in a Report, and each map
	// takes a random number from the Raft. So a new field of such a type would change all saved runs.
	Recovered []byte `json:",omitempty"`
	// Declined is a Declined in JSON, for the same reason.
	Declined []byte `json:",omitempty"`
	// Printed is a write of a program's thread that may be a part of the report of its death. Three words come
	// first: the thread's id, whether the report begins here, and whether the thread has just met the end of
	// a connection.
	Printed []byte `json:",omitempty"`
	// UsesThreshold tells that the adapter has called Server.SnapshotThreshold.
	UsesThreshold bool `json:",omitempty"`
	// TornCommit is the commit index in a sample that is dropped, since some mutex is held. A mutex may
	// guard something else for good, and so must not make the server seem stuck. A Change ends that.
	TornCommit *int64 `json:",omitempty"`
	// These tell of faults that the adapter has injected itself, and of a stop on purpose.
	HasDiskError, IsDamaged, Stops bool `json:",omitempty"`
}

// A Limit asks the world for the run's value of a size, such as that of a batch. It is a link.Request, and
// no part of a Setup or a Report, so that it leaves the runs of other adapters as they are.
type Limit struct {
	Name         string
	Least, Usual int
}

// A ChosenLimit answers a Limit with its value, or with the adapter's mistake.
type ChosenLimit struct {
	Value   int
	Problem string
}

// MostServers is the size of the largest cluster, with its spares.
const MostServers = 15

// A Description is the adapter's Config.
type Description struct {
	ElectionTimeout time.Duration
	Members, Spares []int
	Addresses       map[int]string
	Args, Env       map[int][]string
	Without         Faults
	ForceRestarts   bool
	MessageTypes    map[int]string
	DiskFaults      DiskFaults
	ClockDrift      float64

	DurableMachine, RecoversFromErrors, RepairsDamage, IgnoreMessages, BarePOSIX, AtLeastOnce bool
	// DoubtsStates says that a sample may mix older and newer values, as the status page of a program may.
	DoubtsStates bool `json:",omitempty"`
	// IsProgram marks the supervisor. Only a program's adapter may have the step SetUp.
	IsProgram, HasSetUp bool `json:",omitempty"`
	// Decoder is the command that runs the decoder of a program's adapter, if it has one.
	Decoder []string `json:",omitempty"`
}

// Faults is a set of kinds of faults.
type Faults uint

// The kinds of faults that an adapter can switch off.
const (
	Restarts Faults = 1 << iota
	PowerLosses
	Resets
	LongPauses
	Snapshots
	ClockJumps
	LargeCommands
	DeadConnections
	DirectoryOrder
	SmallBuffers
	ShortReads
)

// DiskFaults is a set of the faults that an adapter can switch on.
type DiskFaults uint

// The faults of a disk, in the order of DiskFaultNames.
const (
	WriteErrors DiskFaults = 1 << iota
	SyncErrors
	ReadErrors
	ReorderedWrites
	ReorderedCompletions
	TornRecords
	BadRecords
)

// DiskFaultNames has the checker's names of the faults.
var DiskFaultNames = [...]string{
	"write_errors", "sync_errors", "read_errors", "reordered_writes", "reordered_completions", "torn_records", "bad_records",
}

// Started tells that the adapter's start function has returned. It has the parts of the Raft, and the
// names of its further calls.
type Started struct{ Has, Calls []string }

// Recovered is a panic that the server has recovered.
type Recovered struct {
	Message string
	Stack   []scheduler.Frame
}

// Declined is a system call that the supervisor does not model, such as "fcntl(1024)".
type Declined struct {
	Call, Program string
	// Errno is the error with which it fails, or 0 if it succeeds.
	Errno int
	// IsOptional says that some kernels lack it too, and IsHarmless that the adapter declares it harmless.
	IsOptional, IsHarmless bool
}

// An Answer ends a client's call.
type Answer struct {
	ID        int
	Value     string `json:",omitempty"`
	HasFailed bool   `json:",omitempty"`
	Error     string `json:",omitempty"`
}

// A Change has the parts of a server's state that differ from its last sample.
type Change struct {
	Term *int64 `json:"term,omitempty"`
	// Vote is an id, a name that fits no server, or NoVote.
	Vote   any        `json:"vote,omitempty"`
	Role   string     `json:"role,omitempty"`
	Commit *int64     `json:"commit,omitempty"`
	Log    *LogChange `json:"log,omitempty"`
	// Applied is the index of the last applied entry, which only a program's state has.
	Applied *int64 `json:"applied,omitempty"`
	// LosesLog is set if the log can no longer be told, such as an empty one without a first index.
	LosesLog bool `json:"loses_log,omitempty"`
	// HasGap says that the log has begun to skip an index, and so cannot be reported.
	HasGap bool `json:",omitempty"`
}

// NoVote is the Vote of a server that has not voted.
const NoVote = false

// A LogChange keeps the entries from index First to before From, and appends Add.
type LogChange struct {
	First int64   `json:"first"`
	From  int64   `json:"from"`
	Add   []Entry `json:"add"`
}

// An Entry is a term, and the clients' values in a command, joined by commas.
type Entry struct {
	Term   int64
	Values string `json:",omitempty"`
}

// An Application is a command that a state machine has applied, or a snapshot that it has restored.
type Application struct {
	Index     *int64 `json:",omitempty"`
	Values    string `json:",omitempty"`
	IsRestore bool   `json:",omitempty"`
	// IsResumed says instead that a durable state machine holds the entries up to Index.
	IsResumed bool `json:",omitempty"`
}

// Value returns the value that the write with this number writes, such as "v0017". Its fixed form
// can be found in a command of any encoding.
func Value(number int) string { return fmt.Sprintf("v%04d", number) }

// ValueLength is the length of each Value.
const ValueLength = 5

// BeginsWithValue reports whether text begins with a Value.
func BeginsWithValue(text string) bool {
	if len(text) < ValueLength || text[0] != 'v' {
		return false
	}
	for _, digit := range []byte(text[1:ValueLength]) {
		if digit < '0' || digit > '9' {
			return false
		}
	}
	return true
}
