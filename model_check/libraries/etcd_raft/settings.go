// This file reads the options of the adapter, the program through which the checker raft-ref drives
// etcd's Raft library one event at a time. From the options follow each server's raft.Config, and
// the capabilities that the adapter declares. library.toml describes the options.
//
// Many defaults differ from server to server, so that one cluster tests several configurations.

package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/raft/v3"
)

// settings is the configuration of one server: the library's Config, and the application's choices.
type settings struct {
	config raft.Config
	nodes  []uint64
	// maxWrites is the number of outstanding writes at which further writes are merged into the
	// last.
	maxWrites int

	hasTransfer, hasSnapshots, hasMembership, autoLeaves bool
	hasReads, followersRead, hasLeases, hasSlowDisk      bool
	usesChangeV1, forgetsLeader                          bool
	// hasWorkarounds is whether the application does more than the library's documentation asks for;
	// see routeAsync and applyChange.
	hasWorkarounds bool
}

// limits holds the defaults for sizes, in bytes, and for the window of messages in flight. The
// servers take the values of a list in turn: with {0, 0, 12}, servers 3 and 6 get 12.
type limits struct {
	message, committed, uncommitted, window []uint64
	isAsync                                 []bool
	maxWrites                               int
}

const large = 1 << 20

// narrow and wide are the two sets of defaults. A short run reaches the narrow limits, and a burst
// of thousands of commands reaches the wide limits. The messages of a synchronous server wait for
// its disk, so it has a small window.
var (
	narrow = limits{
		message:     []uint64{0, large, 24},
		committed:   []uint64{large, 24, 1, 1},
		uncommitted: []uint64{0, 0, 12},
		window:      []uint64{4, 2, 256, 1, 3},
		isAsync:     []bool{false, true, true},
		maxWrites:   16,
	}
	wide = limits{
		message:     []uint64{large, large, 4096},
		committed:   []uint64{large, large, 4096},
		uncommitted: []uint64{0, 0, large},
		window:      []uint64{8192, 2, 300},
		isAsync:     []bool{true, false, true},
		maxWrites:   3,
	}
)

// newSettings returns the settings of server id, or an error for an invalid option.
func newSettings(id uint64, cluster Cluster) (*settings, error) {
	o, defaults := options{id: id, given: cluster.Options}, narrow
	if o.flag("wide_limits", false) {
		defaults = wide
	}
	s := &settings{
		config: raft.Config{
			ID:                        id,
			ElectionTick:              electionTicks,
			HeartbeatTick:             1,
			Logger:                    quietLogger{&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}},
			PreVote:                   o.flag("pre_vote", true, true, true, false),
			CheckQuorum:               o.flag("check_quorum", true),
			DisableProposalForwarding: !o.flag("forwarding", true, true, true, false),
			AsyncStorageWrites:        o.flag("async_storage_writes", defaults.isAsync...),
			StepDownOnRemoval:         o.flag("step_down_on_removal", false, true),
			MaxSizePerMsg:             o.number("max_size_per_msg", defaults.message...),
			MaxCommittedSizePerReady:  o.number("max_committed_size_per_ready", defaults.committed...),
			MaxUncommittedEntriesSize: o.number("max_uncommitted_entries_size", defaults.uncommitted...),
			MaxInflightMsgs:           int(o.number("max_inflight_msgs", defaults.window...)),
		},
		nodes:          cluster.Nodes,
		maxWrites:      defaults.maxWrites,
		hasTransfer:    o.flag("transfer", true),
		hasSnapshots:   o.flag("snapshots", true),
		hasMembership:  o.flag("membership", true),
		autoLeaves:     o.flag("auto_leave", true),
		hasReads:       o.flag("reads", true),
		followersRead:  o.flag("follower_reads", true),
		hasLeases:      o.flag("lease_reads", false),
		hasSlowDisk:    o.flag("slow_disk", true),
		usesChangeV1:   o.flag("conf_change_v1", false, true),
		forgetsLeader:  o.flag("forget_leader", false, false, true),
		hasWorkarounds: o.flag("workarounds", false),
	}
	s.config.MaxInflightBytes = o.number("max_inflight_bytes", s.config.MaxSizePerMsg+8, 0, 0)
	if s.hasLeases {
		s.config.ReadOnlyOption = raft.ReadOnlyLeaseBased
	}
	if err := o.finish(); err != nil {
		return nil, err
	}
	return s, s.validate()
}

// validate refuses the options on which NewRawNode would panic.
func (s *settings) validate() error {
	switch c := s.config; {
	case s.hasLeases && !(c.CheckQuorum && s.hasReads):
		return errors.New("the option lease_reads needs check_quorum and reads")
	case c.MaxInflightMsgs == 0:
		return errors.New("the option max_inflight_msgs must be at least 1")
	case c.MaxInflightBytes != 0 && c.MaxInflightBytes < c.MaxSizePerMsg:
		return fmt.Errorf("the option max_inflight_bytes must be 0 or at least max_size_per_msg, "+
			"which is %d at server %d", c.MaxSizePerMsg, c.ID)
	}
	return nil
}

// declarations returns the adapter's capabilities. Features are the extensions of Raft that are on.
// Reports are the optional events and fields that the adapter supports.
func (s *settings) declarations() Adapter {
	a := Adapter{Name: "etcd-raft", HarmlessKinds: []string{"MsgProp", "MsgTransferLeader"}}
	declare := func(isOn bool, features, reports string) {
		if isOn {
			a.Features = append(a.Features, strings.Fields(features)...)
			a.Reports = append(a.Reports, strings.Fields(reports)...)
		}
	}
	declare(true, "noop", "applied redirect answers initial_snapshot wide_limits")
	declare(s.hasSlowDisk, "", "disk sole_voter_waits apply_turn")
	declare(s.config.PreVote, "pre_vote", "")
	declare(s.config.CheckQuorum, "sticky check_quorum", "contact_lost quorum_check in_contact")
	declare(s.hasTransfer, "transfer", "transfer transfer_timeout transferee")
	declare(s.hasSnapshots, "snapshots", "compact")
	declare(s.hasReads && !s.hasLeases, "read_index", "read")
	declare(s.hasLeases, "lease_reads", "read lease_expired")
	declare(s.hasReads && s.followersRead, "follower_reads", "")
	declare(s.hasMembership, "single_server_changes joint_consensus members_on_apply", "change members")
	declare(s.hasMembership && s.autoLeaves, "auto_leave", "")
	if s.hasMembership {
		a.Requires = []string{"unique_ids"} // as the library's documentation does
	}
	return a
}

// options reads the given options for one server.
type options struct {
	id    uint64
	given map[string]string
	known []string
	err   error
}

func (o *options) flag(name string, defaults ...bool) bool {
	return option(o, name, defaults, "true or false", strconv.ParseBool)
}

func (o *options) number(name string, defaults ...uint64) uint64 {
	parse := func(text string) (uint64, error) { return strconv.ParseUint(text, 10, 63) }
	return option(o, name, defaults, "a number from 0 to 2^63-1", parse)
}

// option returns the parsed value of an option, or this server's default if it is not given. It
// leaves a parse error in o.err.
func option[T any](o *options, name string, defaults []T, expected string, parse func(string) (T, error)) T {
	o.known = append(o.known, name)
	text, isGiven := o.given[name]
	if !isGiven {
		return defaults[int(o.id-1)%len(defaults)]
	}
	value, err := parse(text)
	if err != nil {
		o.err = fmt.Errorf("the option %s must be %s, not %q", name, expected, text)
	}
	return value
}

// finish returns an error if an option is unknown or has an invalid value.
func (o *options) finish() error {
	for _, name := range slices.Sorted(maps.Keys(o.given)) {
		if !slices.Contains(o.known, name) {
			return fmt.Errorf("no option %s; there are %s", name, strings.Join(o.known, ", "))
		}
	}
	return o.err
}

// A quietLogger drops informational lines, to save the time for formatting them.
type quietLogger struct{ raft.Logger }

func (quietLogger) Infof(string, ...any) {}
