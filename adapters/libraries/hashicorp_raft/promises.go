// This file declares what the documentation of hashicorp/raft promises beyond the rules of Raft.
//
// The simulated cluster (main.go) checks each promise, and reports a breach to the checker
// raft-ref. A promise has a name, the harm of a breach, the place in the library that makes it, and
// its text. Baselines are users' lists of accepted findings.

package main

// A promise has the fields that spec/formats/adapter_protocol.md gives to an adapter's promises.
// Baselines store its name, so that never changes.
type promise struct {
	Name   string `json:"name"`
	Harm   string `json:"harm"`
	Source string `json:"source"`
	Text   string `json:"text"`
}

// Calls and their ends.
var (
	futuresEnd = promise{"future-ends", "progress", "future.go, Future.Error; api.go, ErrRaftShutdown",
		"Every future ends, with an error if the server shuts down."}
	sameError = promise{"same-error", "minor", "future.go, Future.Error",
		"Every call of a future's Error returns the same value."}
	enqueueTimeout = promise{"enqueue-timeout", "minor", "api.go, Raft.Apply, Raft.Barrier and Raft.AddVoter",
		"A call with a timeout waits that long to be started, and no longer."}
	shutdownEnds = promise{"shutdown-ends", "progress", "api.go, Raft.Shutdown",
		"Shutdown stops the background routines, and its future then ends."}
	shutdownWaits = promise{"shutdown-waits", "minor", "api.go, Raft.Shutdown; transport.go, WithClose and AppendPipeline",
		"When the future of Shutdown ends, the background routines have exited, and the transport and its pipelines are closed."}
	shutdownIgnores = promise{"shutdown-ignores-requests", "minor", "raft.go, Raft.processHeartbeat",
		"A server that is shut down ignores heartbeats."}
	shutdownIsFinal = promise{"shutdown-is-final", "minor", "state.go, Shutdown",
		"A server never leaves the state Shutdown."}
	shutdownOnRemove = promise{"shutdown-on-remove", "minor", "config.go, Config.ShutdownOnRemove",
		"A leader that has removed itself shuts down if, and only if, ShutdownOnRemove is set."}
	transferResult = promise{"transfer-result", "minor", "api.go, Raft.LeadershipTransfer",
		"A transfer succeeds only at a leader, and only if that gives up its leadership."}
	invalidRequests = promise{"invalid-request", "minor", "api.go, the Err values and each call; configuration.go, Configuration",
		"A request that is invalid, or that the protocol version lacks, returns an error."}
	validChanges = promise{"valid-change", "progress", "api.go, Raft.AddVoter and the calls after it",
		"A leader makes a membership change that leaves a voter, unless prevIndex names another configuration."}
	validatesConfig = promise{"validates-config", "minor", "config.go, ValidateConfig",
		"Unusable settings are refused, and usable ones are accepted."}
	reloadsConfig = promise{"reload-config", "minor", "api.go, Raft.ReloadConfig",
		"ReloadConfig takes over all fields of valid settings, and none of invalid ones."}
	updatesAddress = promise{"updates-address", "minor", "api.go, Raft.AddVoter and Raft.AddNonvoter",
		"Adding a member again updates the address at which it is contacted."}
	storedState = promise{"stored-state", "minor", "api.go, HasExistingState and GetConfiguration",
		"HasExistingState and GetConfiguration report what the stores hold."}
	restoresBackup = promise{"restore", "safety", "api.go, Raft.Restore",
		"After Restore, all members have the snapshot's state, at a new index and with the current configuration."}
	recoversCluster = promise{"recover-cluster", "safety", "api.go, RecoverCluster",
		"After RecoverCluster, the servers have the given configuration and the state of their whole logs."}
)

// Status and notifications.
var (
	leaderChannel = promise{"leader-ch", "minor", "api.go, Raft.LeaderCh",
		"LeaderCh holds the latest gain or loss of the leadership."}
	notifyChannel = promise{"notify-ch", "minor", "config.go, Config.NotifyCh",
		"NotifyCh gets every gain and loss of the leadership."}
	observations = promise{"observations", "minor", "observer.go, Observation and the types after it",
		"An observer learns of each change of the state, the leader and the peers, of vote requests, and of failed and resumed heartbeats."}
	observerChannel = promise{"observer-channel", "minor", "observer.go, NewObserver and Observer.GetNumDropped",
		"Each observation that passes a registered observer's filter is sent, or is counted as dropped if the observer does not block."}
	namesLeader = promise{"names-leader", "minor", "api.go, Raft.LeaderWithID",
		"A server names the current leader, or nobody if it knows none."}
	reportsStatus = promise{"status", "minor", "api.go, Raft.Stats, Raft.LastIndex, Raft.AppliedIndex and Raft.LastContact",
		"The status of a server agrees with its stores and with what it has done."}
	configurationIndex = promise{"configuration-index", "minor", "future.go, configurationsFuture.Index",
		"The future of GetConfiguration has the index of the latest configuration."}
	forgetsFutures = promise{"forgets-futures", "minor", "replication.go, followerReplication.notify",
		"A leader keeps a future only while that waits for an answer."}
)

// Timers.
var (
	heartbeatTimeout = promise{"heartbeat-timeout", "minor", "config.go, Config.HeartbeatTimeout; for votes, Figure 2 of the paper",
		"A voting follower attempts an election when it has had no leader and given no vote for HeartbeatTimeout, and not before."}
	electionTimeout = promise{"election-timeout", "minor", "config.go, Config.ElectionTimeout",
		"A candidate attempts another election after ElectionTimeout, and not before."}
	leaderLease = promise{"leader-lease", "minor", "config.go, Config.LeaderLeaseTimeout",
		"A leader's lease lasts for LeaderLeaseTimeout after its contact with a quorum."}
	sendsHeartbeats = promise{"sends-heartbeats", "minor", "replication.go, Raft.heartbeat",
		"A leader sends heartbeats so often that a follower does not time out."}
	commitTimeout = promise{"commit-timeout", "minor", "config.go, Config.CommitTimeout",
		"An idle leader sends AppendEntries within twice CommitTimeout."}
)

// Messages, the state machine and the stores.
var (
	maxAppendEntries = promise{"max-append-entries", "minor", "config.go, Config.MaxAppendEntries; fsm.go, BatchingFSM",
		"A request and a batch have at most MaxAppendEntries entries."}
	namesSender = promise{"rpc-header", "minor", "commands.go, RPCHeader and the requests",
		"A request has its sender's protocol version, ID and address, the last also in the deprecated field."}
	grantsVotes = promise{"grants-votes", "minor", "raft.go, Raft.requestVote and Raft.requestPreVote; Figure 2 of the paper",
		"Unless it knows another leader, a server takes a later term from a member's RequestVote, and grants a free vote or a pre-vote to an up-to-date voter."}
	heedsLaterTerm = promise{"heeds-later-term", "minor", "replication.go, Raft.handleStaleTerm; Figure 2 of the paper",
		"A leader or candidate gives up its term when the reply to its entries, snapshot or RequestVote has a later one."}
	takesEntries = promise{"takes-entries", "minor", "raft.go, Raft.appendEntries; Figure 2 of the paper",
		"A server accepts a request of the current leader if it has the previous entry."}
	reportsErrors = promise{"rpc-errors", "minor", "transport.go, RPCResponse; config.go, ProtocolVersion and SnapshotVersion",
		"The response to a request of an unsupported version, or to a snapshot that cannot be installed, has an error. The sender gets its text."}
	nonVoterWaits = promise{"non-voter-waits", "minor", "api.go, Raft.AddNonvoter and Raft.DemoteVoter",
		"A non-voter takes no part in elections."}
	stopsReplication = promise{"stops-replication", "minor", "replication.go, followerReplication.stopCh and Raft.replicateTo",
		"A leader that has stepped down stops replicating."}
	validRanges = promise{"delete-range", "minor", "log.go, LogStore.DeleteRange",
		"DeleteRange gets a range from its least index to its greatest."}
	preVoteDisabled = promise{"pre-vote-disabled", "minor", "config.go, Config.PreVoteDisabled",
		"With PreVoteDisabled, a server asks for no pre-votes."}
	drainsSnapshot = promise{"drains-snapshot", "minor", "raft.go, Raft.installSnapshot",
		"A server reads a received snapshot to its end, even if it refuses it."}
	logFields = promise{"log-fields", "minor", "api.go, Raft.ApplyLog; log.go, Log.AppendedAt",
		"The state machine gets a command with its Extensions and the time of its append."}
	oneMachineCall = promise{"one-fsm-call", "minor", "fsm.go, FSM.Snapshot and FSM.Restore",
		"Apply, Snapshot and Restore are never called concurrently."}
	givesConfigurations = promise{"fsm-configurations", "minor", "configuration.go, ConfigurationStore; fsm.go, BatchingFSM",
		"A ConfigurationStore and a BatchingFSM get each committed configuration."}
	noRestoreOnStart = promise{"no-restore-on-start", "minor", "config.go, Config.NoSnapshotRestoreOnStart",
		"With NoSnapshotRestoreOnStart, NewRaft does not restore the state machine."}
	replaysCommitted = promise{"restore-committed-logs", "minor", "config.go, Config.RestoreCommittedLogs",
		"With RestoreCommittedLogs, NewRaft replays the entries up to the stored commit index."}
	releasesSnapshots = promise{"releases-snapshots", "minor", "fsm.go, FSM.Snapshot; snapshot.go, SnapshotSink and SnapshotStore.Open",
		"Every FSMSnapshot is released, every sink is closed or cancelled, and every opened snapshot is closed."}
	snapshotThreshold = promise{"snapshot-threshold", "minor", "config.go, Config.SnapshotThreshold and Config.SnapshotInterval",
		"A server takes a snapshot within twice SnapshotInterval once SnapshotThreshold entries are outstanding, and not before."}
	trailingLogs = promise{"trailing-logs", "minor", "config.go, Config.TrailingLogs",
		"After a snapshot, a server deletes the entries that it covers, but leaves TrailingLogs entries."}
	snapshotResult = promise{"snapshot-result", "minor", "api.go, Raft.Snapshot",
		"When Snapshot succeeds, its future opens a snapshot with all that was applied before the call."}
	ownStores = promise{"own-stores", "safety", "log.go, LogStore; stable.go, StableStore; snapshot.go, SnapshotStore",
		"The library's own stores return what was stored, and nothing else."}
)

// The promises that only parts.go checks.
var (
	ownTransports = promise{"own-transports", "progress", "transport.go, Transport and AppendPipeline",
		"The library's own transports deliver a request and its response unchanged, or return an error in time."}
	transportSettings = promise{"transport-settings", "minor", "net_transport.go, NetworkTransportConfig",
		"A NetworkTransport obeys its settings."}
	closesConnections = promise{"closes-connections", "minor", "net_transport.go, MaxPool and CloseStreams; transport.go, WithClose",
		"A NetworkTransport reuses up to MaxPool connections, and closes them on CloseStreams and Close."}
	restoresState = promise{"restores-state", "safety", "api.go, NewRaft",
		"NewRaft restores all stored state, or returns an error."}
	starts = promise{"starts", "progress", "api.go, NewRaft, BootstrapCluster and GetConfiguration",
		"NewRaft returns a running server, and a bootstrapped sole voter comes to lead."}
	failsGracefully = promise{"fails-gracefully", "progress", "api.go, Raft.LeadershipTransfer and Raft.Apply; section 3.10 of the dissertation",
		"A leader takes writes and membership changes again after a call has failed."}
	mixedVersions = promise{"mixed-versions", "progress", "config.go, ProtocolVersion and SnapshotVersion",
		"Servers of neighbouring protocol versions work together, also with snapshots of version 0."}
	pacesReplication = promise{"paces-replication", "minor", "commands.go, AppendEntriesResponse; replication.go, followerReplication",
		"A leader sends new and missing entries at once, uses the hint LastLog, and backs off after failures."}
	timeoutsVary = promise{"timeouts-vary", "minor", "util.go, randomTimeout; section 5.2 of the paper",
		"Election timeouts differ between elections, and between processes."}
)
