// The cluster: its faults and its clients.
package main

import (
	"fmt"
	"math/rand"
	"time"

	"github.com/hashicorp/raft"
)

type cluster struct {
	trace   *trace
	network *network
	servers []*server
}

func startCluster(names []string, voters int, t *trace) (*cluster, error) {
	c := &cluster{trace: t, network: newNetwork()}
	var all raft.Configuration
	for _, name := range names {
		s := &server{name: name, disk: raft.NewInmemStore()}
		s.snapshots.byID = map[string]*snapshotSink{}
		c.servers = append(c.servers, s)
		all.Servers = append(all.Servers, raft.Server{ID: raft.ServerID(name), Address: s.address()})
	}
	all.Servers = all.Servers[:voters]
	for _, s := range c.servers[:voters] {
		if err := s.bootstrap(all); err != nil {
			return nil, err
		}
	}
	for _, s := range c.servers {
		if err := s.start("start", c.network, t); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// leader returns a server that leads, or nil.
func (c *cluster) leader() *server {
	for _, s := range c.servers {
		if s.leads() {
			return s
		}
	}
	return nil
}

// victim is often the leader.
func (c *cluster) victim() *server {
	if s := c.leader(); s != nil && rand.Intn(2) == 0 {
		return s
	}
	return c.servers[rand.Intn(len(c.servers))]
}

func pause(least, most time.Duration) {
	time.Sleep(least + time.Duration(rand.Int63n(int64(most-least))))
}

// partition cuts off one server after the other.
func (c *cluster) partition() {
	for {
		pause(200*time.Millisecond, 800*time.Millisecond)
		c.network.isolate(c.victim().address())
		pause(200*time.Millisecond, 800*time.Millisecond)
		c.network.isolate("")
	}
}

// restart stops and starts one server after the other, also during partitions.
func (c *cluster) restart() {
	for {
		pause(300*time.Millisecond, 2*time.Second)
		s := c.victim()
		s.stop()
		pause(0, 300*time.Millisecond)
		if err := s.start("restart", c.network, c.trace); err != nil {
			fail(err)
		}
	}
}

// crashLeaders restarts one leader after the other. Each has stored entries that it could not send.
func (c *cluster) crashLeaders() {
	for {
		pause(500*time.Millisecond, 600*time.Millisecond)
		s := c.leader()
		if s == nil {
			continue
		}
		c.network.isolate(s.address())
		pause(30*time.Millisecond, 60*time.Millisecond)
		s.stop()
		c.network.isolate("")
		pause(300*time.Millisecond, 700*time.Millisecond)
		if err := s.start("restart", c.network, c.trace); err != nil {
			fail(err)
		}
	}
}

// client proposes commands to one server as long as that accepts them, then to another one.
func (c *cluster) client(name string) {
	s := c.servers[0]
	for n := 1; ; n++ {
		pause(0, 60*time.Millisecond)
		result := make(chan error, 1)
		go func(s *server, command string) { result <- s.propose(command) }(s, fmt.Sprint(name, n))
		select {
		case err := <-result:
			if err != nil {
				s = c.servers[rand.Intn(len(c.servers))]
			}
		case <-time.After(200 * time.Millisecond): // a server that stops may never answer
		}
	}
}
