package main

import (
	secure "crypto/rand"
	"fmt"
	"hash/fnv"
	"log"
	"math/rand"
	randv2 "math/rand/v2"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"a/early"

	"raftref/goroutines/link"
	"raftref/goroutines/scheduler"
)

var kept [][]byte

var scenarios = map[string]func(){
	"exchange": func() {
		link.Handle(link.Server, func(data []byte) { say("got", len(data)) })
		time.Sleep(time.Second / 2)
		say(string(link.Request(link.Server, []byte("ab"))))
		waitForEver()
	},
	"threads": func() {
		runtime.GOMAXPROCS(8)
		runtime.LockOSThread()
		signals := make(chan os.Signal, 1)
		signal.Notify(signals, os.Interrupt)
		go func() { fmt.Scanln(); say("read") }()
		deadline := time.Now().Add(time.Second)
		time.Sleep(time.Until(deadline))
		signal.Stop(signals)
		say(time.Now().After(deadline), time.Now() != time.Now(), runtime.GOMAXPROCS(0))
		waitForEver()
	},
	"reserve": func() {
		kept = append(kept, make([]byte, 96<<20))
		time.Sleep(time.Second / 2)
		for size := 0; ; size += 16 {
			say(size)
			kept = append(kept, make([]byte, 16<<20))
		}
	},
	"polls": func() {
		turns := 0
		for ; scheduler.Now() < time.Second; turns++ {
			time.Sleep(200 * time.Microsecond)
		}
		say(turns)
		waitForEver()
	},
	"randomness": randomness,
	"order":      order,
	"race":       race,
	"garbage":    garbage,
	"observe":    observe,
	"waits":      waits,

	"busy lock":   func() { var mu sync.Mutex; busy(func() { mu.Lock(); mu.Unlock() }) },
	"busy clock":  func() { busy(func() { time.Now() }) },
	"busy yield":  func() { busy(runtime.Gosched) },
	"busy sleep":  func() { busy(func() { time.Sleep(10) }) },
	"busy log":    func() { busy(func() { log.Print("waiting") }) },
	"busy select": func() { never := make(chan int); busy(func() { poll(never) }) },
	"busy chain":  func() { go chain(); busy(waitForEver) },
	"long computation": func() {
		var mu sync.Mutex
		for range 30_000 {
			mu.Lock()
			mu.Unlock()
		}
		say("done")
		waitForEver()
	},
	"progress on the heap": func() {
		var word string
		fmt.Sscan(strings.Repeat("x", 4<<20), &word)
		say("done")
		waitForEver()
	},

	"panic":     func() { end(func() { var m map[int]int; m[0] = 1 }) },
	"nil":       func() { end(func() { var p *result; say(p.Busy) }) },
	"unlock":    func() { end(func() { new(sync.Mutex).Unlock() }) },
	"log.Fatal": func() { end(func() { log.SetFlags(0); log.Fatal("no peer") }) },
	"refusal":   func() { end(func() { link.Fail("not here") }) },
	"return":    func() {},
	"recursion": func() { end(func() { recurse() }) },
	"empty loop": func() {
		end(func() {
			for { // without an exit
			}
		})
	},
	"count":        func() { end(count) },
	"locked count": func() { end(func() { new(sync.Mutex).Lock(); count() }) },
	"list": func() {
		type cell struct{ next *cell }
		var head *cell
		end(func() {
			for {
				head = &cell{head}
			}
		})
	},
	"goroutines": func() {
		end(func() {
			for {
				go waitForEver()
			}
		})
	},
	"memory": func() {
		end(func() {
			for {
				kept = append(kept, make([]byte, 1<<20))
			}
		})
	},
}

func waitForEver() { select {} }

func recurse() int { return recurse() + 1 }

func count() {
	for turns := 1; turns != 0; turns++ {
	}
}

// waits passes a number through a chain of loops that wait for variables.
func waits() {
	var first atomic.Int32
	second := new(int32)
	go func() {
		for seen := int32(0); ; seen++ {
			for *second == seen {
			}
			say(seen, rand.Int())
		}
	}()
	go func() {
		for {
			if first.Load() > *second {
				*second++
			}
		}
	}()
	for range 50 {
		time.Sleep(10 * time.Millisecond)
		first.Add(1)
	}
	waitForEver()
}

func chain() { go chain() }

func poll(channel chan int) {
	select {
	case <-channel:
	default:
	}
}

func end(how func()) {
	time.Sleep(time.Second / 2)
	fmt.Println("before the end")
	say("last")
	how()
}

func busy(turn func()) {
	time.AfterFunc(2*time.Second, func() { say("woken") })
	for {
		turn()
	}
}

func digest(values ...any) uint32 {
	hash := fnv.New32()
	fmt.Fprint(hash, values...)
	return hash.Sum32()
}

// randomness sends one value for each source.
func randomness() {
	say(early.Seen...)
	say(rand.Int())
	say(randv2.Int())
	say(secure.Text())
	say(os.Getpid())
	say(time.Now().UnixNano())
	names, pointers := map[string]bool{}, map[*int]bool{}
	for index := range 100 {
		names[fmt.Sprint(index)], pointers[&index] = true, true
	}
	var seen, pointed, chosen []any
	for name := range names {
		seen = append(seen, name)
	}
	for pointer := range pointers {
		pointed = append(pointed, *pointer)
	}
	ready := make(chan int)
	close(ready)
	for range 64 {
		select {
		case <-ready:
			chosen = append(chosen, 0)
		case <-ready:
			chosen = append(chosen, 1)
		}
	}
	say(digest(seen...))
	say(digest(pointed...))
	say(digest(chosen...))
	waitForEver()
}

// order sends the order in which goroutines get a lock.
func order() {
	var mu sync.RWMutex
	var group sync.WaitGroup
	var seen []any
	for index := range 8 {
		group.Go(func() {
			for range 8 {
				mu.Lock()
				seen = append(seen, index)
				mu.Unlock()
			}
		})
	}
	group.Wait()
	say(digest(seen...))
	waitForEver()
}

// race loses updates if a goroutine is paused between two critical sections.
func race() {
	var mu sync.Mutex
	var group sync.WaitGroup
	count := 0
	for range 50 {
		group.Go(func() {
			mu.Lock()
			old := count
			mu.Unlock()
			mu.Lock()
			count = old + 1
			mu.Unlock()
		})
	}
	group.Wait()
	say(count)
	waitForEver()
}

// garbage allocates several times the limit: slowly, and then at one instant.
func garbage() {
	work := make(chan []byte)
	var seen []any
	for index := range 4 {
		go func() {
			for range work {
				seen = append(seen, index, rand.Intn(9), scheduler.Now())
			}
		}()
	}
	for round := range 2400 {
		work <- make([]byte, 100_000)
		if round < 1200 {
			time.Sleep(time.Millisecond / 2)
			fmt.Println("round", round)
		}
	}
	say(digest(seen...))
	randomness()
}

// observe reads a value under a lock that its writer holds for a while.
func observe() {
	var mu sync.RWMutex
	value, last := 0, ""
	link.OnIdle(func() {
		var read int
		done := scheduler.Observe(func() { mu.RLock(); defer mu.RUnlock(); read = value })
		if text := fmt.Sprint(done, read); text != last {
			last = text
			say(text)
		}
	})
	time.Sleep(time.Second / 4)
	mu.Lock()
	time.Sleep(time.Second / 4)
	value++
	mu.Unlock()
	waitForEver()
}
