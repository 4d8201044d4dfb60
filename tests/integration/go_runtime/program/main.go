// This program is a world that runs one scenario, and also the server of that scenario:
//
//	program SCENARIO SEED [OPTION...]
//
// The world prints what it has seen, as JSON.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	"raftref/goroutines/link"
	"raftref/goroutines/scheduler"
)

type result struct {
	Sent   []string
	Ending *link.Ending
	Busy   string
	Output string
	Stacks string
}

func init() {
	if link.Connected() && os.Args[1] == "replaced main" {
		scheduler.ReplaceMain(func() { say("replaced", scheduler.InMain()); select {} })
	}
}

func say(values ...any) { link.Send(link.Server, fmt.Appendf(nil, "%v", values)) }

func main() {
	if link.Connected() {
		scenarios[os.Args[1]]()
		return
	}
	seed, _ := strconv.ParseUint(os.Args[2], 10, 64)
	has := func(option string) bool { return slices.Contains(os.Args[3:], option) }
	link.World(seed)
	var seen result
	options := link.Options{
		Command:   os.Args[:2],
		Scheduler: scheduler.Settings{Seed: seed, Host: "n1", Spin: 300 * time.Millisecond, Memory: 48 << 20},
		Ended:     func(ending link.Ending) { seen.Ending = &ending },
		Busy:      func(frame scheduler.Frame) { seen.Busy = frame.Function },
	}
	options.Receive[link.Server] = func(data []byte) {
		seen.Sent = append(seen.Sent, fmt.Sprint(scheduler.Now(), " ", string(data)))
	}
	options.Answer[link.Server] = func(data []byte) []byte { return append(data, data...) }
	for option, pauses := range map[string]scheduler.Pauses{
		"shuffle": {Shuffle: 0.5},
		"yield":   {Yield: 0.2},
		"sleep":   {Sleep: 0.1, Longest: 5 * time.Millisecond},
		"all":     {Shuffle: 0.2, Yield: 0.05, Sleep: 0.02, Longest: 5 * time.Millisecond},
	} {
		if has(option) {
			options.Scheduler.Pauses = pauses
		}
	}
	if has("patient") {
		options.Scheduler.Spin = time.Minute
	}
	if has("output") {
		options.Output = func(text []byte) { seen.Output += string(text) }
	}
	if has("foreign") {
		options.Command = []string{"sh", "-c", "echo no kit here; exit 7"}
	}
	if has("split") {
		go func() {
			for range time.Tick(137 * time.Microsecond) {
			}
		}()
	}
	process, err := link.Start(options)
	if err != nil {
		panic(err)
	}
	time.Sleep(time.Second)
	if has("suspend") {
		process.Suspend(time.Second)
	}
	process.Deliver(link.Server, make([]byte, 200_000))
	time.Sleep(2 * time.Second)
	if has("stacks") {
		seen.Stacks = process.Stacks()
	}
	process.Kill()
	json.NewEncoder(os.Stdout).Encode(seen)
}
