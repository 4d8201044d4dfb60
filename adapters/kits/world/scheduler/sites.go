// This file identifies places in the user's code, and pauses a goroutine at a chosen lock or unlock.
//
// A site is such a place. To expose a race, a run first lists the sites that a server passes, and then
// makes a goroutine sleep at one after another, while the other goroutines go on.

package scheduler

import (
	"fmt"
	"path"
	"runtime"
	"strings"
)

// OnSite is called at each lock and unlock that Pauses names. pause is empty unless the goroutine is
// about to sleep, and then tells where.
var OnSite func(site uint32, pause string)

var (
	awaitedSite, sleepers uint32
	reportsSites          bool
)

// mix is a step of the hash FNV-1a.
func mix(hash, value uint32) uint32 { return (hash ^ value) * 16777619 }

// StackHash returns a hash of the calls that have led to the caller. It differs between builds.
func StackHash() (hash uint32) {
	var counters [32]uintptr
	for _, counter := range counters[:returns(counters[:])] {
		hash = mix(hash, uint32(counter))
	}
	return hash
}

// Sleepers returns a hash of the stacks of the goroutines that sleep at a point, or 0 if none does.
func Sleepers() uint32 { return sleepers }

// passSite handles a point if it is a lock or an unlock in the user's code. The number of a site is
// the same in every build, since saved runs have it. It includes the caller, as many callers share a
// small function that locks.
func passSite(g *goroutine) {
	var counters [3]uintptr
	runtime.Callers(pointDepth-1, counters[:]) // the runtime is the caller of a goroutine's first function
	operation, place, caller := siteAt(counters[0]), siteAt(counters[1]), siteAt(counters[2])
	if !place.isUsers || !strings.HasPrefix(operation.Function, "sync.") {
		return
	}
	var number uint32
	for _, each := range []*site{place, caller} {
		for _, char := range each.Function {
			number = mix(number, uint32(char))
		}
		if each.isUsers {
			number = mix(number, uint32(each.Line))
		}
	}
	if number == awaitedSite {
		moment := "before a lock"
		if strings.HasSuffix(operation.Function, "Unlock") {
			moment = "after an unlock"
		}
		awaitedSite = 0
		OnSite(number, fmt.Sprintf("%s in %s < %s", moment, place.short(), caller.short()))
		sleep(g, longest)
	} else if reportsSites {
		OnSite(number, "")
	}
}

func (s *site) short() Frame { return Frame{path.Base(s.Function), path.Base(s.File), s.Line} }
