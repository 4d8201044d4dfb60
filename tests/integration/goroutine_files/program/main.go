// This program is both a small world and its servers. It prints its results as JSON.
//
//	program crash STORE kill|power LIVES    crashes a store in the middle of its work
//	program run ACTION ARGUMENT...          lets a server act, once in each of two lives
//	program power MODE STEPS                lists what a power loss leaves after some steps
package main

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"strconv"
	"time"

	"raftref/goroutines/disk"
	"raftref/goroutines/link"
	"raftref/goroutines/scheduler"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func say(text string) { link.Send(link.Server, []byte(text)) }

func main() {
	switch mode, name := os.Args[1], os.Args[2]; {
	case link.Connected() && mode == "crash":
		save, count := stores[name]()
		for ; ; count++ {
			say(strconv.Itoa(count))
			time.Sleep(time.Microsecond)
			save(count + 1)
		}
	case link.Connected():
		actions[name](os.Args[3:])
		os.Exit(0)
	case mode == "crash":
		link.World(1)
		check(json.NewEncoder(os.Stdout).Encode(crashes(os.Args[3] == "power", must(strconv.Atoi(os.Args[4])))))
	case mode == "power":
		link.World(1)
		check(json.NewEncoder(os.Stdout).Encode(outcomes(name, os.Args[3])))
	default:
		link.World(1)
		d := must(disk.New("1"))
		check(json.NewEncoder(os.Stdout).Encode([]life{live(d, 1, 0, false, false), live(d, 2, 0, false, false)}))
	}
}

// A life is what a server has said, and how it has ended.
type life struct {
	Said   []string
	Ending link.Ending
	Lost   string
	Stores bool
}

// live runs a server until it ends, or until it crashes at a change of its files. If it
// staysUnsynced, the caller must cut the power.
func live(d *disk.Disk, seed uint64, crashAt int, losesPower, staysUnsynced bool) (result life) {
	var process *link.Process
	ended := make(chan bool, 1)
	options := link.Options{
		Command: os.Args, Env: os.Environ(), Scheduler: scheduler.Settings{Seed: seed, Rest: time.Millisecond},
		Ended: func(ending link.Ending) {
			result.Ending, losesPower = ending, false
			ended <- true
		},
	}
	options.Receive[link.Server] = func(data []byte) { result.Said = append(result.Said, string(data)) }
	options.Receive[link.Network] = func([]byte) {}
	mode.Seed, mode.Sync = seed, time.Millisecond
	d.Connect(&options, mode)
	d.OnChange = func(disk.Change) {
		if crashAt--; crashAt == 0 {
			process.Kill()
			ended <- true
		}
	}
	process = must(link.Start(options))
	d.Watch(true)
	if <-ended; losesPower {
		result.Lost = must(d.PowerLoss(seed, nil)).String()
	} else if !staysUnsynced {
		check(d.Kill())
	}
	result.Stores = d.Stores()
	return result
}

// crashes returns the lives of a store up to the first that has failed, or lost acknowledged data.
// Every fourth life has a new disk, so that the first writes are hit as well.
func crashes(losesPower bool, count int) (result struct {
	Lives   []life
	Failure string
}) {
	var d *disk.Disk
	random, acknowledged := rand.New(rand.NewPCG(1, 1)), 0
	for seed := range count {
		if seed%4 == 0 {
			d, acknowledged = must(disk.New("1")), 0
		}
		last := live(d, uint64(seed), 1+random.IntN(5+seed%4*15), losesPower, false)
		result.Lives = append(result.Lives, last)
		if result.Failure = last.Ending.Message; last.Ending.Kind != "" {
			break
		}
		if len(last.Said) > 0 {
			if must(strconv.Atoi(last.Said[0])) < acknowledged {
				result.Failure = "lost"
				break
			}
			acknowledged = must(strconv.Atoi(last.Said[len(last.Said)-1]))
		}
	}
	return result
}
