// This file has the scripted runs for a student's solution of the MIT 6.5840 Raft lab. The scenes test
// Raft's own promise: any majority commits, and nothing else does (§2). The control run breaks Raft's
// assumptions on purpose, to show that the checks would notice a second vote and a lost entry.

package raftrefhook

import (
	"fmt"
	"time"
)

// longestSilence is the longest time for which the lab's network lets a call wait in vain.
const longestSilence = 7 * time.Second

// scenes takes each server out in turn, with its neighbours up to the largest minority. So every
// server is needed by some majority, and some minority has the leader. That minority is offered
// commands too, and the recording shows if it commits any. Then all servers crash at once.
func (c *cluster) scenes() {
	count := len(c.lives)
	if !c.agree() {
		return
	}
	for first := 0; first < count; first += count / 2 {
		minority := []int{first, (first + 1) % count}[:count/2]
		if !c.scene("a silent minority", minority, c.silence) ||
			hasRestarts && !c.scene("a minority that is down", minority, c.crash) {
			return
		}
	}
	if hasRestarts {
		c.scene("a crash of all servers", nil, func([]int) {
			for server := range c.lives {
				c.restart(server, 0)
			}
		})
	}
}

// scene injects a fault, and says whether the servers outside the minority agree on a command, and
// all servers on another after the fault has ended.
func (c *cluster) scene(title string, minority []int, inject func([]int)) bool {
	locked(func() {
		c.absent = map[int]bool{}
		c.sceneEnd = make(chan struct{})
		for _, server := range minority {
			c.absent[server] = true
		}
		inject(minority)
	})
	isAgreed := c.agree()
	locked(func() {
		if isAgreed {
			note("scene", title)
		} else if minority != nil {
			note("majority", fmt.Sprintf("%s\t%d", title, minority))
		}
		close(c.sceneEnd)
		c.absent, c.sceneEnd = nil, nil
		c.heal()
	})
	return isAgreed && c.agree()
}

// silence cuts servers off until the network is healed. The caller holds mu.
func (c *cluster) silence(servers []int) {
	c.isolate(servers...)
	for _, server := range servers {
		c.until[server] = time.Now().Add(time.Hour)
	}
}

// crash keeps servers down until the scene ends. The caller holds mu.
func (c *cluster) crash(servers []int) {
	for _, server := range servers {
		c.restart(server, 0)
	}
}

// awaitSilence lets an unanswered call wait if a scene has cut off its receiver. A call to a server
// that is down fails soon.
func (c *cluster) awaitSilence(to int) {
	var end chan struct{}
	locked(func() {
		if c.absent[to] && c.isUp(to) {
			end = c.sceneEnd
		}
	})
	if end != nil {
		select {
		case <-end:
		case <-time.After(longestSilence):
		}
	}
}

// control lets the servers elect a leader and agree on a command. It then cuts that leader off, and
// gives the others empty persisters. They vote in the same term again, and commit another command
// at the same index.
func (c *cluster) control() {
	c.measureUnit()
	goOn := func() {
		// AGREES is 0 for a solution that can only elect so far. It gets five election timeouts.
		if number("AGREES") == 0 || !c.agree() {
			time.Sleep(5 * c.unit)
		}
	}
	goOn()
	locked(func() {
		c.absent = map[int]bool{c.leader: true}
		c.isForgetful = true
		c.silence([]int{c.leader})
		for server := range c.lives {
			if server != c.leader {
				c.restart(server, 0)
			}
		}
	})
	goOn()
}
