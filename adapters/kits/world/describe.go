// This file validates the Config that the user's adapter passes to Main, and translates it into a
// protocol.Description. The world, the parent process that runs the cluster, asks for that once,
// before it starts any server.

package goroutines

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"raftref/goroutines/protocol"
)

// describe checks the configuration, and returns it for a cluster that by default has count members.
func (c Config) describe(count int) *protocol.Description {
	switch {
	case c.ElectionTimeout < time.Millisecond:
		mistake("Config.ElectionTimeout is %v: set it to your Raft's longest election timeout, such as 300 * time.Millisecond", c.ElectionTimeout)
	case c.Servers < 0 || c.Spares < 0 || c.Servers+c.Spares > protocol.MostServers:
		mistake("Config has %d Servers and %d Spares: give at most %d in all", c.Servers, c.Spares, protocol.MostServers)
	case c.ForceRestarts && c.Without&Restarts != 0:
		mistake("Config has both ForceRestarts and Without: Restarts: remove one of them")
	case c.DiskFaults >= 1<<len(protocol.DiskFaultNames):
		mistake("Config.DiskFaults is %d: join constants such as WriteErrors by |", c.DiskFaults)
	case c.DiskFaults&(ReorderedWrites|TornRecords) != 0 && c.Without&(Restarts|PowerLosses) != 0:
		mistake("ReorderedWrites and TornRecords need power losses: remove them from Config.DiskFaults, or Restarts and PowerLosses from Config.Without")
	case c.BarePOSIX && c.DiskFaults&ReorderedWrites == 0:
		mistake("Config.BarePOSIX needs ReorderedWrites: add that to Config.DiskFaults")
	case c.DiskFaults&BadRecords != 0 && c.Without&Restarts != 0:
		mistake("BadRecords needs restarts: remove it from Config.DiskFaults, or Restarts from Config.Without")
	case !(0 <= c.ClockDrift && c.ClockDrift <= 0.5):
		mistake("Config.ClockDrift is %v: give a share from 0 to 0.5, such as 0.05 for clocks that are up to 5%% fast or slow", c.ClockDrift)
	case c.Servers > 0:
		count = c.Servers
	}
	description := &protocol.Description{
		ElectionTimeout: c.ElectionTimeout, Without: c.Without, ForceRestarts: c.ForceRestarts, MessageTypes: c.MessageTypes,
		DiskFaults: c.DiskFaults, DurableMachine: c.DurableMachine, RecoversFromErrors: c.RecoversFromErrors, RepairsDamage: c.RepairsDamage,
		IgnoreMessages: c.IgnoreMessages, BarePOSIX: c.BarePOSIX, AtLeastOnce: c.AtLeastOnce, ClockDrift: c.ClockDrift,
		Addresses: map[int]string{}, Args: map[int][]string{}, Env: map[int][]string{},
	}
	for i := range count + c.Spares {
		id := i + 1
		if c.IDsFromZero {
			id = i
		}
		if i < count {
			description.Members = append(description.Members, id)
		} else {
			description.Spares = append(description.Spares, id)
		}
		address := c.address(id)
		if slices.Contains(slices.Collect(maps.Values(description.Addresses)), address) {
			mistake("Config.Address returns %q for two servers: give each its own host or port", address)
		}
		description.Addresses[id] = address
	}
	for _, id := range slices.Concat(description.Members, description.Spares) {
		s := newServer(protocol.Setup{ID: id, Life: 1, Members: description.Members, Addresses: description.Addresses, Options: setup.Options})
		if c.Args != nil {
			description.Args[id] = c.Args(s)
		}
		if c.Env != nil {
			description.Env[id] = c.Env(s)
		}
	}
	return description
}

func (c Config) address(id int) string {
	if c.Address == nil {
		return fmt.Sprintf("127.0.0.1:%d", 7000+id)
	}
	defer func() {
		if reason := recover(); reason != nil {
			mistake("Config.Address panics for server %d (%v): see Config.Servers and Config.IDsFromZero", id, reason)
		}
	}()
	return c.Address(id)
}
