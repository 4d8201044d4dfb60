// This file declares and draws the settings of a run of a simulated cluster of hashicorp/raft
// (main.go). A setting is a field of raft.Config, or a choice of the application, such as the kind
// of its log store. The user can pin each with --option. The preset "vault" has the values of
// HashiCorp's Vault.

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// An option declares a setting.
type option struct {
	option string
	// field is its name in raft.Config, which gives its default. It is empty for a choice of the
	// application, which may have only the values of draw, the default first.
	field string
	draw  string // the values to draw; "-" is the default
	vault string // Vault's value, if that is not the default
}

var options = []option{
	{"protocol_version", "ProtocolVersion", "- - - - - - - - - - - - - - - - - - 2 1", ""},
	{"heartbeat_timeout", "HeartbeatTimeout", "-", "5s"},
	{"election_timeout", "ElectionTimeout", "- - - 2s", "5s"},
	{"leader_lease_timeout", "LeaderLeaseTimeout", "- 1s 1s", "2.5s"},
	{"commit_timeout", "CommitTimeout", "500ms 500ms 200ms", ""},
	{"max_append_entries", "MaxAppendEntries", "- - 1 2 4", ""},
	{"batch_apply_ch", "BatchApplyCh", "- true", "true"},
	{"shutdown_on_remove", "ShutdownOnRemove", "- false", ""},
	{"trailing_logs", "TrailingLogs", "0 1 3 8", ""},
	{"snapshot_interval", "SnapshotInterval", "1s 3s", ""},
	{"snapshot_threshold", "SnapshotThreshold", "2 5 12", ""},
	{"no_snapshot_restore_on_start", "NoSnapshotRestoreOnStart", "- - - true", "true"},
	{"pre_vote_disabled", "PreVoteDisabled", "- - - true true", ""},
	{"no_legacy_telemetry", "NoLegacyTelemetry", "- - - true", ""},
	{"restore_committed_logs", "RestoreCommittedLogs", "- - - - - - true", ""},
	{"notify_ch", "", "none buffered unbuffered", "buffered"},
	{"fsm", "", "FSM BatchingFSM ConfigurationStore", "BatchingFSM"},
	{"log_cache", "", "0 0 0 0 16 512", "512"},
	{"monotonic_log_store", "", "false false true", ""},
	{"retained_snapshots", "", "2 2 1", "1"},
	{"max_rpcs_in_flight", "", "2 2 1 8", ""},
	{"heartbeat_fast_path", "", "true false false false", ""},
	{"bootstrap", "", "all all all one live", ""},
	{"slow_servers", "", "false false true", ""},
	{"old_server", "", "false false false false false false false true", ""},
}

// snapshotOptions are drawn only for runs with snapshots.
var snapshotOptions = []string{"trailing_logs", "snapshot_interval", "snapshot_threshold", "retained_snapshots"}

// leavesOut reports whether the features keep an option at its default.
func (f features) leavesOut(o option) bool {
	if f.exposes == shownLeftovers && (o.option == "monotonic_log_store" || o.field == "MaxAppendEntries") {
		return true
	}
	return !f.hasSnapshots && slices.Contains(snapshotOptions, o.option) || f.avoidsKnownBugs && o.field == "RestoreCommittedLogs"
}

// settings holds the values of a run.
type settings struct {
	template                             raft.Config
	notifyCh, machineKind, bootstrapKind string
	cachedEntries, retained              int
	maxInFlight                          int // below 2, there is no pipeline
	isMonotonic, tracksCommits           bool
	// hasFastPath: heartbeats are handled on the transport's goroutine, as NetworkTransport does.
	hasFastPath bool
	// hasSlowServers: some servers start with longer timeouts.
	hasSlowServers bool
	// hasOldServer: one server acts like a release without pre-votes.
	hasOldServer bool
}

// drawSettings returns the settings of the run, and notes them with their defaults.
// The preset is "default", "vault", or empty for random values. The draws depend neither on the
// user's options nor on the library's version.
func drawSettings(f features) settings {
	preset, pinned := f.preset, pinnedOptions()
	if named, isNamed := pinned["settings"]; isNamed {
		preset = named
	}
	config := raft.DefaultConfig()
	chosen := map[string]string{}
	for _, o := range options {
		values := strings.Fields(o.draw)
		value := values[random.Intn(len(values))]
		if given, isPinned := pinned[o.option]; isPinned {
			value = given
		} else if preset == "vault" && o.vault != "" {
			value = o.vault
		} else if preset != "" || value == "-" || f.leavesOut(o) {
			value = o.defaultValue()
		}
		if err := o.assign(config, value); err == nil {
			chosen[o.option] = value
		} else if _, isPinned := pinned[o.option]; isPinned {
			refuse("--option %s=%s: %v", o.option, value, err)
		}
	}
	reconcile(config, chosen, pinned)
	var noted []map[string]any
	for _, o := range options {
		value := chosen[o.option]
		if o.in(config).IsValid() {
			value = fmt.Sprint(o.in(config))
		}
		if value != "" {
			noted = append(noted, map[string]any{"option": o.option, "name": o.field, "default": o.defaultValue(), "values": []string{value}})
		}
	}
	note("settings", asJSON(noted))
	count := func(name string) int {
		value, _ := strconv.Atoi(chosen[name])
		return value
	}
	return settings{
		template: *config, notifyCh: chosen["notify_ch"], machineKind: chosen["fsm"], bootstrapKind: chosen["bootstrap"],
		cachedEntries: count("log_cache"), retained: count("retained_snapshots"), maxInFlight: count("max_rpcs_in_flight"),
		isMonotonic: chosen["monotonic_log_store"] == "true", tracksCommits: chosen["restore_committed_logs"] == "true",
		hasFastPath: chosen["heartbeat_fast_path"] == "true", hasSlowServers: chosen["slow_servers"] == "true",
		hasOldServer: chosen["old_server"] == "true",
	}
}

// pinnedOptions returns the user's options, after checking their names.
func pinnedOptions() (pinned map[string]string) {
	if err := json.Unmarshal([]byte(setting("OPTIONS")), &pinned); err != nil {
		giveUp(err)
	}
	names := []string{"settings"}
	for _, o := range options {
		names = append(names, o.option)
	}
	for _, name := range slices.Sorted(maps.Keys(pinned)) {
		if !slices.Contains(names, name) {
			refuse("there is no option %q: choose one of %s", name, strings.Join(names, ", "))
		}
	}
	if preset, isNamed := pinned["settings"]; isNamed && preset != "default" && preset != "vault" {
		refuse("--option settings=%s: choose default or vault", preset)
	}
	return pinned
}

// reconcile fits the drawn values to the pinned ones, and refuses pinned values that cannot work.
func reconcile(config *raft.Config, chosen, pinned map[string]string) {
	heartbeat := config.HeartbeatTimeout
	// Beyond these bounds, a correct cluster may miss the deadlines of the recovery.
	bound := func(name string, value *time.Duration, least, most time.Duration) {
		fitted := min(max(*value, least), most)
		if fitted != *value && pinned[name] != "" {
			refuse("--option %s=%s: choose a value from %v to %v, or another heartbeat_timeout", name, pinned[name], least, most)
		}
		*value = fitted
	}
	bound("heartbeat_timeout", &config.HeartbeatTimeout, 500*time.Millisecond, 10*time.Second)
	bound("election_timeout", &config.ElectionTimeout, heartbeat, 2*heartbeat)
	bound("leader_lease_timeout", &config.LeaderLeaseTimeout, heartbeat/2, heartbeat)
	bound("commit_timeout", &config.CommitTimeout, heartbeat/200, heartbeat)
	if chosen["restore_committed_logs"] == "true" && chosen["log_cache"] != "0" {
		switch {
		case pinned["log_cache"] == "":
			chosen["log_cache"] = "0"
		case pinned["restore_committed_logs"] == "":
			chosen["restore_committed_logs"] = "false"
			option{field: "RestoreCommittedLogs"}.in(config).SetBool(false)
		default:
			refuse("a LogCache tracks no commit index: leave out log_cache or restore_committed_logs")
		}
	}
	config.LocalID = idOf(0)
	if err := raft.ValidateConfig(config); err != nil && len(pinned) > 0 {
		refuse("the library refuses the options: %v", err)
	}
}

// in returns the option's field of config, which is invalid if this version has none.
func (o option) in(config *raft.Config) reflect.Value {
	return reflect.ValueOf(config).Elem().FieldByName(o.field)
}

func (o option) defaultValue() string {
	if field := o.in(raft.DefaultConfig()); field.IsValid() {
		return fmt.Sprint(field)
	}
	return strings.Fields(o.draw)[0]
}

// assign checks a value, and sets the option's field of config if it has one.
func (o option) assign(config *raft.Config, value string) error {
	switch field := o.in(config); {
	case o.field == "":
		if values := slices.Compact(strings.Fields(o.draw)); !slices.Contains(values, value) {
			return fmt.Errorf("choose one of %s", strings.Join(values, ", "))
		}
	case !field.IsValid():
		return fmt.Errorf("this version has no Config.%s; leave the option out", o.field)
	case field.Kind() == reflect.Bool:
		field.SetBool(value == "true")
		if value != "true" && value != "false" {
			return errors.New("choose true or false")
		}
	case field.Type() == reflect.TypeFor[time.Duration]():
		duration, err := time.ParseDuration(value)
		field.SetInt(int64(duration))
		if err != nil || duration > 24*time.Hour {
			return errors.New("write a duration such as 500ms, of at most 24h")
		}
	default:
		count, err := strconv.ParseUint(value, 10, 31)
		field.Set(reflect.ValueOf(count).Convert(field.Type()))
		if err != nil {
			return errors.New("write a whole number from 0 to 2147483647")
		}
	}
	return nil
}

// refuse tells raft-ref that the user's options are wrong, and ends the process.
func refuse(format string, values ...any) {
	note("refused", fmt.Sprintf(format, values...))
	os.Exit(2)
}

// drawConfig returns the settings for one start of a server.
func (node *life) drawConfig() raft.Config {
	config := node.template
	config.LocalID, config.Logger = idOf(node.server), newLogger(node)
	if chance(0.4) && node.hasSlowServers {
		config.HeartbeatTimeout = slowness * unit
		config.ElectionTimeout = slowness * unit
		config.LeaderLeaseTimeout = unit
	}
	node.skewClock(&config)
	if node.tracksCommits && node.disk.commit > 0 {
		noteCondition("stored commit index")
	}
	return config
}
