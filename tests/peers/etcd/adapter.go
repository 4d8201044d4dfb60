// An adapter for etcd's raft (go.etcd.io/etcd/raft, version 3.4): its RawNode, driven step by step.
// The protocol is described in spec/formats/adapter_protocol.md.
package main

import (
	"bufio"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/ioutil"
	"log"
	"os"
	"strconv"

	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

// The codes of the protocol's errors.
const (
	notSupported = 10
	crash        = 13
)

// disk is the state that survives a crash. It stores the initial voters itself, so the log starts
// empty, as in the paper.
type disk struct {
	*raft.MemoryStorage
	voters []uint64
	// base has the members as of the last discarded entry.
	base *members
}

func (d *disk) InitialState() (raftpb.HardState, raftpb.ConfState, error) {
	hard, conf, err := d.MemoryStorage.InitialState()
	if len(conf.Voters) == 0 { // there is no snapshot
		conf.Voters = d.voters
	}
	return hard, conf, err
}

// server is one server: its disk and, while it is up, its node.
type server struct {
	id   uint64
	disk *disk
	node *raft.RawNode
	// writing is the Ready that waits for the disk, if there is one.
	writing *raft.Ready
	reads
}

// cluster is the whole state of the adapter.
type cluster struct {
	ids, voters []uint64
	config      raft.Config
	servers     map[uint64]*server
	lags        bool
	early       string
	// These say whether the environment may ask for transfers, compactions and reads.
	transfers, compacts, hasReads bool
	// followersRead says whether the messages of reads at followers get the protocol's kinds.
	followersRead bool
	// These say whether the members change, and by which kinds of entries.
	changes, autoLeaves, usesV1 bool
	// defersCampaign prevents the elections that later versions refuse; see README.md.
	defersCampaign bool
}

// reset puts a server back into its initial state, including its disk.
func (c *cluster) reset(id uint64) error {
	s := &server{id: id, disk: &disk{raft.NewMemoryStorage(), c.voters, &members{Voters: c.voters}}}
	c.servers[id] = s
	return c.start(s)
}

// start starts a server with the state on its disk.
func (c *cluster) start(s *server) error {
	config := c.config
	snapshot, _ := s.disk.Snapshot()
	config.ID, config.Storage, config.Applied = s.id, s.disk, snapshot.Metadata.Index
	node, err := raft.NewRawNode(&config)
	s.node = node
	return err
}

// do causes an event at a server.
func (c *cluster) do(s *server, r request, out *outputs) error {
	switch r.Type {
	case "persist":
		return s.complete(out)
	case "restart":
		return c.start(s)
	case "reset":
		return c.reset(s.id)
	}
	bytes, err := hex.DecodeString(r.Payload)
	if err != nil {
		return err
	}
	var received raftpb.Message
	if err := received.Unmarshal(bytes); err != nil {
		return err
	}
	before, made := s.node.BasicStatus(), len(s.unsent())
	if c.followersRead && received.Type == raftpb.MsgReadIndex && s.leads() {
		s.round++
	}
	err = c.step(s, r, received)
	s.followLeader(before)
	s.stampRounds(s.unsent()[made:], received, c.followersRead)
	if c.followersRead {
		s.stampReadIndexes(s.unsent()[made:])
	}
	return err
}

// step passes an event to a running node.
func (c *cluster) step(s *server, r request, received raftpb.Message) error {
	switch r.Type {
	case "election_timeout":
		s.loseContact() // the time has passed, even if the server does not campaign
		if c.defersCampaign && s.mustNotCampaign() {
			return nil
		}
		return s.node.Campaign()
	case "heartbeat_timeout":
		s.heartbeatTimeout()
		return nil
	case "contact_lost":
		s.loseContact()
		return nil
	case "quorum_check", "transfer_timeout":
		s.leaderTimeout()
		return nil
	case "transfer":
		if s.leads() { // a follower would forward the request in its own name
			s.node.TransferLeader(r.Target)
		}
		return nil
	case "propose":
		return s.node.Propose([]byte(r.Command))
	case "deliver":
		return s.node.Step(received)
	case "compact":
		return s.compact(r.Index)
	case "change":
		return c.change(s, r.Members)
	case "read":
		c.read(s, r.Read)
		return nil
	}
	return unsupported{"no request " + r.Type}
}

// declines tells whether an error only means that an event does not apply, and changes nothing.
func declines(err error) bool {
	return errors.Is(err, raft.ErrProposalDropped) || errors.Is(err, raft.ErrStepPeerNotFound)
}

func (c *cluster) event(r request) (reply interface{}, err error) {
	s := c.servers[r.Node]
	if s == nil {
		return nil, unsupported{fmt.Sprintf("no server %d", r.Node)}
	}
	if r.Type == "crash" {
		s.node, s.writing, s.pending = nil, nil, nil
		return crashOk{r.Type + "_ok", r.MsgID}, nil
	}
	// A panic is a failure of the library. The server will be reset before its next event.
	defer func() {
		if p := recover(); p != nil {
			err = failure{fmt.Sprint("panic: ", p)}
		}
	}()
	out := outputs{}
	if err := c.do(s, r, &out); err != nil && !declines(err) {
		return nil, err
	}
	s = c.servers[r.Node]
	if err := c.settle(s, &out); err != nil {
		return nil, err
	}
	handed := []applied{}
	for _, e := range out.applied {
		handed = append(handed, applied{e.Index, encodeEntry(e)})
	}
	state := c.observe(s)
	var redirect json.RawMessage
	if r.Type == "propose" {
		redirect = serverOrNull(s.knownLeader())
	}
	return eventOk{r.Type + "_ok", r.MsgID, s.encodeMessages(out.sent), handed, redirect, out.answered, state, s.fingerprint(state)}, nil
}

func (c *cluster) init(r request) (interface{}, error) {
	if err := c.configure(r.Options); err != nil {
		return nil, err
	}
	c.ids, c.servers = r.Nodes, map[uint64]*server{}
	if c.voters = r.Voters; c.voters == nil {
		c.voters = c.ids
	}
	states := []initialState{}
	for _, id := range c.ids {
		if err := c.reset(id); err != nil {
			return nil, err
		}
		state := c.observe(c.servers[id])
		states = append(states, initialState{id, state, c.servers[id].fingerprint(state)})
	}
	reports := []string{"applied", "redirect"}
	if c.lags {
		reports = append(reports, "disk")
	}
	features := []string{"noop"}
	if c.config.PreVote {
		features = append(features, "pre_vote")
	}
	if c.config.CheckQuorum { // one switch turns on both
		features = append(features, "sticky", "check_quorum")
		reports = append(reports, "contact_lost", "quorum_check", "in_contact")
	}
	if c.transfers {
		features = append(features, "transfer")
		reports = append(reports, "transfer", "transfer_timeout", "transferee")
	}
	if c.compacts {
		features, reports = append(features, "snapshots"), append(reports, "compact")
	}
	if c.hasReads {
		features, reports = append(features, "read_index"), append(reports, "read")
	}
	if c.followersRead {
		features = append(features, "follower_reads")
	}
	if c.changes {
		features = append(features, "single_server_changes", "joint_consensus", "members_on_apply")
		reports = append(reports, "change", "members")
	}
	if c.autoLeaves {
		features = append(features, "auto_leave")
	}
	return initOk{"init_ok", r.MsgID, "etcd raft 3.4", []string{}, []string{}, reports, features, states}, nil
}

// allFeatures are the options that hold if none is given.
var allFeatures = map[string]string{
	"pre_vote": "true", "check_quorum": "true", "transfer": "true", "snapshots": "true",
	"read_index": "true", "forwarding": "true", "membership": "true", "auto_leave": "true",
	"follower_reads": "true", "async_disk": "true",
}

// configure reads the options, which README.md lists.
// By default a message has one entry, so that each entry is acknowledged separately. With larger
// messages, a new leader's own entry is always acknowledged together with those before it, which
// hides some bugs.
func (c *cluster) configure(options map[string]string) error {
	c.config = raft.Config{
		ElectionTick: electionTicks, HeartbeatTick: 1,
		MaxSizePerMsg: 0, MaxInflightMsgs: 256,
		DisableProposalForwarding: true,
		Logger:                    &raft.DefaultLogger{Logger: log.New(ioutil.Discard, "", 0)},
	}
	if len(options) == 0 {
		options = allFeatures
	}
	for name, value := range options {
		var err error
		switch name {
		case "basic": // any option turns off the features that are not named
			_, err = strconv.ParseBool(value)
		case "pre_vote":
			c.config.PreVote, err = strconv.ParseBool(value)
		case "check_quorum":
			c.config.CheckQuorum, err = strconv.ParseBool(value)
		case "transfer":
			c.transfers, err = strconv.ParseBool(value)
		case "snapshots":
			c.compacts, err = strconv.ParseBool(value)
		case "read_index":
			c.hasReads, err = strconv.ParseBool(value)
		case "follower_reads":
			c.followersRead, err = strconv.ParseBool(value)
		case "membership":
			c.changes, err = strconv.ParseBool(value)
		case "auto_leave":
			c.autoLeaves, err = strconv.ParseBool(value)
		case "conf_change_v1":
			c.usesV1, err = strconv.ParseBool(value)
		case "forwarding":
			var forwards bool
			forwards, err = strconv.ParseBool(value)
			c.config.DisableProposalForwarding = !forwards
		case "max_size_per_msg":
			c.config.MaxSizePerMsg, err = strconv.ParseUint(value, 10, 64)
		case "async_disk":
			c.lags, err = strconv.ParseBool(value)
		case "defer_campaign":
			c.defersCampaign, err = strconv.ParseBool(value)
		case "early":
			c.early = value
			if _, known := raftpb.MessageType_value[value]; !known {
				err = fmt.Errorf("early: no type of message %s; try MsgAppResp", value)
			}
		default:
			err = fmt.Errorf("no option %s; there are basic, pre_vote, check_quorum, transfer, snapshots, read_index, follower_reads, membership, auto_leave, conf_change_v1, forwarding, max_size_per_msg, async_disk, defer_campaign, early", name)
		}
		if err != nil {
			return unsupported{err.Error()}
		}
	}
	return nil
}

func (c *cluster) answer(r request) interface{} {
	var reply interface{}
	var err error
	if r.Type == "init" {
		reply, err = c.init(r)
	} else {
		reply, err = c.event(r)
	}
	switch err := err.(type) {
	case nil:
		return reply
	case unsupported:
		return errorReply{"error", r.MsgID, notSupported, err.text}
	default:
		return errorReply{"error", r.MsgID, crash, err.Error()}
	}
}

func main() {
	in, out := bufio.NewReaderSize(os.Stdin, 1<<20), bufio.NewWriter(os.Stdout)
	requests, replies := json.NewDecoder(in), json.NewEncoder(out)
	c := &cluster{}
	for {
		var r request
		if err := requests.Decode(&r); err != nil {
			return
		}
		if err := replies.Encode(c.answer(r)); err != nil {
			log.Fatal(err)
		}
		if err := out.Flush(); err != nil {
			log.Fatal(err)
		}
	}
}
