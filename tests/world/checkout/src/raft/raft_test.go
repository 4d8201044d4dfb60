package raft

import (
	"math/rand"
	"testing"
	"time"
)

func TestAgree(t *testing.T) {
	b := newBench(t)
	b.agree(1)
	b.boot(0)
	b.agree(2)
}

func TestChurn(t *testing.T) {
	b := newBench(t)
	for round := 0; round < 10; round++ {
		victim := rand.Intn(3)
		b.cutOff(victim, true)
		for each := 0; each < 8; each++ {
			b.offer(100*round + each + 1)
			time.Sleep(time.Duration(rand.Intn(30)) * time.Millisecond)
		}
		b.agree(100*round + 99)
		b.boot(rand.Intn(3))
		b.cutOff(victim, false)
	}
	b.agree(1000)
}
