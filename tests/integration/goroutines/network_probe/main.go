// This program tests the kit's packages network and messages. It is a small world, and its servers.
//
//	probe SCENARIO SEED [ARGUMENT]  prints what the servers print, and the lines of the wire
//	probe real SEED                 makes the calls of calls.go on loopback
package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"time"

	"raftref/goroutines/link"
	"raftref/goroutines/messages"
	"raftref/goroutines/network"
	"raftref/goroutines/scheduler"
)

// A scenario has the program of each server, and what the world does meanwhile.
type scenario struct {
	servers   []func()
	addresses []string // by default, 127.0.0.1:7001 and so on
	world     func(w *world)
}

var (
	scenarios = map[string]scenario{}
	seed      uint64
	argument  string
	self      int
)

func main() {
	seed, _ = strconv.ParseUint(os.Args[2], 10, 64)
	if len(os.Args) > 3 {
		argument = os.Args[3]
	}
	switch chosen := scenarios[os.Args[1]]; {
	case os.Args[1] == "real":
		makeCalls(true)
	case link.Connected():
		self, _ = strconv.Atoi(os.Getenv("SERVER"))
		link.Send(link.Messages, messages.Services())
		chosen.servers[self-1]()
		select {}
	default:
		run(chosen)
	}
}

type world struct {
	*network.Network
	recorder  *messages.Recorder
	processes map[int]*link.Process
	blocked   map[[2]int]bool
	lives     int
}

func record(event, fields string) { fmt.Printf("{\"e\":%q,%s}\n", event, fields) }

func run(chosen scenario) {
	link.World(seed)
	w := &world{processes: map[int]*link.Process{}, blocked: map[[2]int]bool{}}
	w.recorder = messages.NewRecorder(messages.Config{Record: record})
	if os.Args[1] == "named-union" {
		w.recorder.Types = map[int]string{0: "RequestVote", 1: "AppendEntries", 2: "Forward"}
	}
	var tap network.Tap = w.recorder
	if argument == "garbled" {
		tap = garbler{Tap: tap}
	}
	addresses := map[int]string{}
	for i := range chosen.servers {
		if addresses[i+1] = at(i + 1); chosen.addresses != nil {
			addresses[i+1] = chosen.addresses[i]
		}
	}
	w.Network = network.New(network.Config{
		Seed: seed, Addresses: addresses, Now: scheduler.Now, Tap: tap,
		After:   func(d time.Duration, f func()) { time.AfterFunc(d, f) },
		Input:   func(server int, data []byte) { w.processes[server].Deliver(link.Network, data) },
		Blocked: func(from, to int) bool { return w.blocked[[2]int{from, to}] },
		Delay: func(_ network.Packet, r *rand.Rand) time.Duration {
			return time.Duration(r.Int64N(int64(5 * time.Millisecond)))
		},
		Refuse: func(server int, text string) { fmt.Println("refused:", text) },
	})
	for server := len(chosen.servers); server > 0; server-- {
		w.start(server)
	}
	if chosen.world != nil {
		chosen.world(w)
	}
	time.Sleep(time.Hour)
	if reason := w.recorder.Undecoded(); reason != "" {
		fmt.Println("undecoded:", reason)
	}
	for _, process := range w.processes {
		process.Kill()
	}
}

func (w *world) start(server int) {
	w.lives++
	w.Start(server, w.lives)
	record("up", fmt.Sprintf(`"server":%d,"life":%d`, server, w.lives))
	options := link.Options{
		Command:   os.Args,
		Env:       []string{"SERVER=" + strconv.Itoa(server)},
		Scheduler: scheduler.Settings{Seed: seed + uint64(w.lives), Rest: time.Millisecond},
		Output:    func(text []byte) { os.Stdout.Write(text) },
		Ended:     func(e link.Ending) { fmt.Println("ended:", e.Message) },
	}
	options.Start[link.Network] = w.Settings(server)
	options.Receive[link.Network] = func(data []byte) { w.Output(server, data) }
	options.Receive[link.Messages] = w.recorder.Describe
	w.processes[server] = must(link.Start(options))
}

// A garbler changes some of the bytes that the recorder sees.
type garbler struct {
	network.Tap
	network.Stream
}

func (g garbler) Open(route network.Route) network.Stream {
	return garbler{Stream: g.Tap.Open(route)}
}

func (g garbler) Sent(isReply bool, life int, data []byte) (func(int), bool) {
	if data = slices.Clone(data); rand.IntN(4) == 0 {
		data[rand.IntN(min(len(data), 400))] = byte(rand.IntN(256))
	}
	return g.Stream.Sent(isReply, life, data)
}

// cut blocks or opens both directions between servers 1 and 2.
func (w *world) cut(isBlocked bool) {
	w.blocked[[2]int{1, 2}], w.blocked[[2]int{2, 1}] = isBlocked, isBlocked
	w.Changed()
}

func at(server int) string { return "127.0.0.1:" + strconv.Itoa(7000+server) }

func until(seconds int) { time.Sleep(time.Duration(seconds)*time.Second - scheduler.Now()) }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
