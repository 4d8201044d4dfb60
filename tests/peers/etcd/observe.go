// The observable state of a server, and its fingerprint.
package main

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"reflect"
	"sort"
	"strings"

	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

var roles = map[raft.StateType]string{
	raft.StateFollower: "follower", raft.StatePreCandidate: "pre_candidate",
	raft.StateCandidate: "candidate", raft.StateLeader: "leader",
}

// observe returns the state in memory, and that of a disk that lags.
func (c *cluster) observe(s *server) state {
	status := s.node.BasicStatus()
	inMemory := c.encodeStored(status.HardState, s.log())
	observed := state{stored: inMemory, Role: roles[status.RaftState], CommitIndex: status.Commit}
	if inContact := s.inContact(); c.config.CheckQuorum {
		observed.InContact = &inContact
	}
	if c.transfers {
		observed.Transferee = serverOrNull(status.LeadTransferee)
	}
	if c.hasReads {
		observed.Reads = s.observeReads()
	}
	if c.changes {
		observed.Members = membersOf(s.confState())
	}
	if c.lags {
		observed.Disk = c.observeDisk(s, inMemory)
	}
	return observed
}

// knownLeader returns the server to which a non-leader sends clients, or their commands.
func (s *server) knownLeader() uint64 {
	if s.leads() {
		return raft.None
	}
	return s.node.BasicStatus().Lead
}

func serverOrNull(id uint64) json.RawMessage {
	if id == raft.None {
		return json.RawMessage("null")
	}
	return json.RawMessage(fmt.Sprint(id))
}

// ignored are the fields of etcd's raft struct without influence on its behaviour here. These are
// the timers, because the adapter starts elections directly and each tick completes a heartbeat
// interval, and the fields that do not change after the start. Of the election timer, only
// inContact matters.
var ignored = map[string]bool{
	"electionElapsed": true, "heartbeatElapsed": true, "randomizedElectionTimeout": true,
	"logger": true, "tick": true, "step": true, "id": true, "maxMsgSize": true,
	"maxUncommittedSize": true, "electionTimeout": true, "heartbeatTimeout": true,
	"checkQuorum": true, "preVote": true, "disableProposalForwarding": true, "isLearner": true,
}

// fingerprint returns the text of all other fields and of the disk.
func (s *server) fingerprint(observed state) string {
	var out strings.Builder
	node := reflect.ValueOf(s.node).Elem().FieldByName("raft").Elem()
	for i := 0; i < node.NumField(); i++ {
		name := node.Type().Field(i).Name
		if ignored[name] || name == "msgs" { // the observed disk has each of the messages once
			continue
		}
		out.WriteString(name)
		out.WriteByte('=')
		if name == "raftLog" {
			writeLog(&out, node.Field(i).Elem())
		} else {
			write(&out, node.Field(i))
		}
		out.WriteByte(' ')
	}
	hard, _, _ := s.disk.InitialState()
	fmt.Fprintf(&out, "disk={%d %d %d %x}", hard.Term, hard.Vote, hard.Commit, s.logWith(raftpb.Snapshot{}, nil))
	snapshot, _ := s.disk.Snapshot()
	fmt.Fprintf(&out, " snapshot=%d reads=%v", snapshot.Metadata.Index, s.reads)
	fmt.Fprintf(&out, " contact=%t", s.inContact())
	if s.writing != nil {
		writes, _ := json.Marshal(observed.Disk.Writes)
		fmt.Fprintf(&out, " writing={%s %d %d %d %v}", writes, s.writing.Commit,
			len(s.writing.Entries), len(s.writing.CommittedEntries), s.writing.ReadStates)
	}
	return out.String()
}

// writeLog omits the logger, and the storage, which is the disk.
func writeLog(out *strings.Builder, value reflect.Value) {
	for _, name := range []string{"committed", "applied"} {
		fmt.Fprintf(out, "%s:%d,", name, value.FieldByName(name).Uint())
	}
	unstable := value.FieldByName("unstable")
	fmt.Fprintf(out, "offset:%d,unstable:", unstable.FieldByName("offset").Uint())
	write(out, unstable.FieldByName("entries"))
	write(out, unstable.FieldByName("snapshot"))
}

// write writes a complete value. It follows pointers, and sorts maps by their keys.
func write(out *strings.Builder, value reflect.Value) {
	switch value.Kind() {
	case reflect.Ptr, reflect.Interface:
		if value.IsNil() {
			out.WriteString("nil")
		} else {
			write(out, value.Elem())
		}
	case reflect.Struct:
		out.WriteByte('{')
		for i := 0; i < value.NumField(); i++ {
			if name := value.Type().Field(i).Name; name != "logger" {
				out.WriteString(name)
				out.WriteByte(':')
				write(out, value.Field(i))
				out.WriteByte(',')
			}
		}
		out.WriteByte('}')
	case reflect.Map:
		writeMap(out, value)
	case reflect.Slice, reflect.Array:
		if value.Kind() == reflect.Slice && value.Type().Elem().Kind() == reflect.Uint8 {
			out.WriteString(hex.EncodeToString(value.Bytes()))
			return
		}
		out.WriteByte('[')
		for i := 0; i < value.Len(); i++ {
			write(out, value.Index(i))
			out.WriteByte(',')
		}
		out.WriteByte(']')
	case reflect.Func, reflect.Chan:
	default:
		fmt.Fprintf(out, "%v", value)
	}
}

func writeMap(out *strings.Builder, value reflect.Value) {
	parts := []string{}
	for _, key := range value.MapKeys() {
		var part strings.Builder
		write(&part, key)
		part.WriteByte(':')
		write(&part, value.MapIndex(key))
		parts = append(parts, part.String())
	}
	sort.Strings(parts)
	fmt.Fprintf(out, "map%v", parts)
}
