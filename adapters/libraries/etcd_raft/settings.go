// This file declares the settings of the adapter, the program through which the checker raft-ref
// drives etcd's Raft library one event at a time. raft-ref draws their values for each run. From
// them follow each server's raft.Config, and the capabilities that the adapter declares.
//
// Where the library has no default, that of its README's example is used. The preset "etcd" is the
// etcd server. The fixed values hold in saved runs without settings, and must never change.

package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/raft/v3"
)

// settings is the configuration of one server: the library's Config, and the application's choices.
type settings struct {
	config raft.Config
	// These repeat fields that the Config of some versions lacks.
	isAsync, stepsDown, disablesValidation bool
	maxInflightBytes                       uint64

	nodes []uint64
	// maxWrites is the number of outstanding writes at which further writes are merged into the
	// last.
	maxWrites int

	hasTransfer, hasSnapshots, hasMembership, autoLeaves bool
	hasReads, followersRead, hasLeases                   bool
	// readChoices describes these.
	usesNode, bootstraps, hasSlowDisk, usesChangeV1, forgetsLeader  bool
	sendsEarly, advancesEarly, defersChanges, skipsSyncs            bool
	hasShortReads, snapshotOvertakes, snapshotsLate, splitsSnapshot bool
	splitsWrites, splitsAppends, storesSnapshotLast                 bool
	hasReadErrors, hasUnavailableTerms                              bool
	hasUnorderedThreads, losesUnsynced                              bool
	// hasWorkarounds is whether the application does more than the library's documentation asks for;
	// see routeAsync and applyChange.
	hasWorkarounds bool
}

const (
	// These are lists of values to draw from, separated by spaces. A repeated value is likelier.
	mebibyte = " 1048576 "
	often    = "true true true false"
	half     = "true false"
	seldom   = "true false false false"
	rarely   = seldom + " false false false false"
)

// newSettings returns the settings of the options' server, or an error for an invalid option.
func newSettings(o *options) (*settings, error) {
	s := &settings{
		config:         raft.Config{ID: o.id, ElectionTick: electionTicks, HeartbeatTick: 1, Logger: quietLogger},
		nodes:          o.cluster.Nodes,
		hasTransfer:    o.flag("transfer", true),
		hasSnapshots:   o.flag("snapshots", true),
		hasMembership:  o.flag("membership", true),
		autoLeaves:     o.flag("auto_leave", true),
		hasReads:       o.flag("reads", true),
		followersRead:  o.flag("follower_reads", true),
		hasWorkarounds: o.flag("workarounds", false),
	}
	o.config = &s.config
	s.readModes(o)
	s.readLimits(o)
	s.readChoices(o)
	if err := o.finish(); err != nil {
		return nil, err
	}
	return s, s.validate()
}

func (s *settings) readModes(o *options) {
	o.alias("forwarding", "disable_proposal_forwarding", "false", "true")
	o.alias("lease_reads", "read_only_option", "ReadOnlyLeaseBased", "ReadOnlySafe")
	o.isOn(setting{option: "pre_vote", name: "PreVote", draw: often, etcd: "true", fixed: often})
	o.isOn(setting{option: "check_quorum", name: "CheckQuorum", draw: often, etcd: "true", fixed: "true", isShared: true})
	o.isOn(setting{option: "disable_proposal_forwarding", name: "DisableProposalForwarding", draw: seldom, fixed: "false false false true"})
	s.stepsDown = o.isOn(setting{option: "step_down_on_removal", name: "StepDownOnRemoval", draw: half, fixed: "false true"})
	s.disablesValidation = o.isOn(setting{option: "disable_conf_change_validation", name: "DisableConfChangeValidation",
		draw: rarely, isShared: true})
	s.hasLeases = read(o, setting{option: "read_only_option", name: "ReadOnlyOption", standard: "ReadOnlySafe", isShared: true},
		"ReadOnlySafe or ReadOnlyLeaseBased", parseReadOnlyOption) == raft.ReadOnlyLeaseBased
}

// readLimits reads the sizes, in bytes, and the window. A short run reaches the narrow limits, and a
// burst of thousands of commands reaches the wide limits.
func (s *settings) readLimits(o *options) {
	isWide := o.flag("wide_limits", false)
	either := func(narrow, wide string) string { return choose(isWide, wide, narrow) }
	s.maxWrites = choose(isWide, 3, 16)
	s.isAsync = o.isOn(setting{option: "async_storage_writes", name: "AsyncStorageWrites",
		draw: either(half, often), fixed: either("false true true", "true false true")})
	message := setting{option: "max_size_per_msg", name: "MaxSizePerMsg", standard: "4096", etcd: mebibyte,
		draw: either("0 1 1 1 1 1 24 24 40 40 4096 4096", "4096"+mebibyte), fixed: either("0"+mebibyte+"24", mebibyte+mebibyte+"4096")}
	o.number(message)
	o.number(setting{option: "max_committed_size_per_ready", name: "MaxCommittedSizePerReady",
		draw: either("0 1 1 24 40 4096 4096", "0 4096"+mebibyte), fixed: either(mebibyte+"24 1 1", mebibyte+mebibyte+"4096")})
	o.number(setting{option: "max_uncommitted_entries_size", name: "MaxUncommittedEntriesSize",
		draw: either("0 0 0 1 6 12", "0"+mebibyte), fixed: either("0 0 12", "0 0"+mebibyte)})
	o.number(setting{option: "max_inflight_msgs", name: "MaxInflightMsgs", standard: "256", etcd: "512",
		draw: either("1 2 3 4 256", "2 256 300 8192"), fixed: either("4 2 256 1 3", "8192 2 300")})
	// The fixed values go to the servers in turn. Every third has a limit just above one message.
	fixed := ""
	for id := uint64(1); id <= uint64(len(s.nodes)); id += 3 {
		size, _ := parseNumber(o.cluster.Value(message.declaration(), id))
		fixed += fmt.Sprint(size+8, " 0 0 ")
	}
	s.maxInflightBytes = o.number(setting{option: "max_inflight_bytes", name: "MaxInflightBytes",
		draw: either("0 0 0 0 4", "0 0 0 0 4096"), fixed: fixed})
}

// readChoices reads the choices that the library leaves to the application.
func (s *settings) readChoices(o *options) {
	s.usesNode = o.isOn(setting{option: "node", about: "Node in place of RawNode", draw: "true false false", etcd: "true"})
	s.hasSlowDisk = o.isOn(setting{option: "slow_disk", about: "writes and the apply thread lag",
		draw: often + " true true", etcd: "true", fixed: "true", isShared: true})
	s.bootstraps = o.isOn(setting{option: "bootstrap", about: "Bootstrap or StartNode with peers, and joiners without members",
		draw: seldom, etcd: "true", isShared: true}) && s.hasMembership
	s.usesChangeV1 = o.isOn(setting{option: "conf_change_v1", about: "a simple change is a ConfChange", draw: half, etcd: "true", fixed: "false true"})
	s.advancesEarly = o.isOn(setting{option: "early_advance", about: "Advance before commands are applied", draw: seldom, etcd: "true"})
	s.hasShortReads = o.isOn(setting{option: "short_reads", about: "the Storage counts entries at twice their size", draw: seldom})
	s.snapshotsLate = o.isOn(setting{option: "late_snapshots", about: "the stored snapshot names new members only after a failed attempt", draw: seldom})
	// The findings of these three would end most runs, so they are not drawn.
	s.hasUnavailableTerms = o.isOn(setting{option: "unavailable_terms", about: "with slow_disk, read_errors and ErrUnavailable from Term", isShared: true})
	s.defersChanges = o.isOn(setting{option: "advance_before_changes", about: "Advance even before changes are applied"})
	s.losesUnsynced = o.isOn(setting{option: "unsynced_hard_state", about: "a HardState without responses never becomes durable", isMissing: isBefore36})

	s.splitsWrites = o.isOn(setting{option: "split_writes", about: "a crash can come between the entries and their HardState",
		draw: seldom, isShared: true}) && s.hasSlowDisk
	s.splitsAppends = o.isOn(setting{option: "partial_appends", about: "with split_writes, also after a truncation, and between entries", draw: half})
	s.storesSnapshotLast = o.isOn(setting{option: "snapshot_last", about: "with split_writes, a snapshot is stored after its HardState", draw: seldom})
	s.splitsSnapshot = o.isOn(setting{option: "split_snapshot_write", about: "a snapshot is stored before its HardState", draw: rarely})
	s.hasUnorderedThreads = o.isOn(setting{option: "unordered_threads", about: "with AsyncStorageWrites, the apply thread ignores snapshots",
		draw: seldom, isMissing: isBefore36}) && s.isAsync

	s.forgetsLeader = o.isOn(setting{option: "forget_leader", about: "ForgetLeader ends a follower's contact",
		draw: seldom, fixed: "false false true", isMissing: !hasForgetLeader})
	s.sendsEarly = o.isOn(setting{option: "early_send", about: "a leader sends while it writes its entries",
		draw: half, etcd: "true", isMissing: isBefore36})
	s.skipsSyncs = o.isOn(setting{option: "skip_syncs", about: "the append thread does not sync a commit index alone",
		draw: half, isMissing: isBefore36})
	s.snapshotOvertakes = o.isOn(setting{option: "snapshot_overtakes", about: "the apply thread skips entries that a snapshot has overtaken",
		draw: half, isMissing: isBefore36})
	// Only with a slow disk does raft-ref know what a stop halfway through a Ready has stored.
	hasErrors := o.isOn(setting{option: "read_errors", about: "with slow_disk, calls of the Storage fail", draw: seldom, isShared: true})
	s.hasReadErrors = (hasErrors || s.hasUnavailableTerms) && s.hasSlowDisk
}

// validate refuses the options with which a server would panic before its first event.
func (s *settings) validate() error {
	switch c := s.config; {
	case s.hasLeases && !(c.CheckQuorum && s.hasReads):
		return errors.New("the option lease_reads needs check_quorum and reads")
	case s.bootstraps && c.MaxSizePerMsg == 0 && c.MaxCommittedSizePerReady == 0: // see findings/zero-message-size.txt
		return errors.New("the option bootstrap needs max_size_per_msg or max_committed_size_per_ready above 0")
	case c.MaxInflightMsgs == 0:
		return errors.New("the option max_inflight_msgs must be at least 1")
	case s.maxInflightBytes != 0 && s.maxInflightBytes < c.MaxSizePerMsg:
		return fmt.Errorf("the option max_inflight_bytes must be 0 or at least max_size_per_msg, "+
			"which is %d at server %d", c.MaxSizePerMsg, c.ID)
	}
	return nil
}

// declarations returns the adapter's capabilities. Features are the extensions of Raft that are on.
// Reports are the optional events and fields that the adapter supports.
func (s *settings) declarations(hasPreVote bool) Adapter {
	a := Adapter{Name: "etcd-raft", HarmlessKinds: []string{"MsgProp", "MsgTransferLeader"}, Promises: promises}
	declare := func(isOn bool, features, reports string) {
		if isOn {
			a.Features = append(a.Features, strings.Fields(features)...)
			a.Reports = append(a.Reports, strings.Fields(reports)...)
		}
	}
	declare(true, "noop", "applied redirect answers election_timer strict_timer initial_snapshot wide_limits")
	declare(true, "", "resends_snapshots answers_every_read no_unknown_fetches")
	declare(s.hasSlowDisk, "", "disk apply_turn")
	declare(s.hasSlowDisk && !isBefore36, "", "sole_voter_waits")
	declare(s.splitsWrites, "", "split_writes")
	declare(s.hasReadErrors, "", needsErrors)
	declare(s.hasSlowDisk && s.hasUnorderedThreads || s.splitsWrites && s.storesSnapshotLast, "", "reordered_writes")
	declare(hasPreVote, "pre_vote", "")
	declare(s.config.CheckQuorum, "sticky check_quorum", "contact_lost quorum_check in_contact")
	declare(s.hasTransfer, "transfer", "transfer transfer_timeout transferee")
	declare(s.hasSnapshots, "snapshots", "compact")
	declare(s.hasReads && !s.hasLeases, "read_index", "read")
	declare(s.hasLeases, "lease_reads", "read lease_expired")
	declare(s.hasReads && s.followersRead, "follower_reads", "")
	declare(s.hasMembership, "single_server_changes joint_consensus members_on_apply", "change members members_on_arrival")
	declare(s.hasMembership && s.autoLeaves, "auto_leave", "")
	if s.hasMembership {
		a.Requires = []string{"unique_ids"} // as the library's documentation does
	}
	for _, event := range customEvents {
		isOff := event.Name == "ForgetLeader" && !hasForgetLeader || event.Name == unavailableTerm && !s.hasUnavailableTerms
		if !isOff && (event.needs == "" || slices.Contains(a.Reports, event.needs)) {
			a.Events = append(a.Events, event.CustomEvent)
		}
	}
	return a
}
