// These tests read the kinds of data that Rafts have. test_world.py runs them.
package probe

import (
	"bytes"
	"encoding/base64"
	"encoding/gob"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"raftref/goroutines/inspect"
)

func expect(t *testing.T, wanted string, got ...any) {
	t.Helper()
	if text := strings.TrimSuffix(fmt.Sprintln(got...), "\n"); !strings.HasPrefix(text, wanted) {
		t.Errorf("got %s, wanted %s", text, wanted)
	}
}

type Operation struct{ Key, Value string }

type linked struct {
	term    uint64
	command any
	arrived time.Time
	next    *linked
	owner   *[]*linked
}

func TestValuesAreFoundInAnyEncoding(t *testing.T) {
	var gobbed bytes.Buffer
	gob.NewEncoder(&gobbed).Encode(Operation{"a", "v0017"})
	nested, _ := json.Marshal(map[string][]byte{"data": []byte("SET a v0017")})
	for _, command := range []any{"a=v0017", gobbed.Bytes(), nested, &Operation{"a", "v0017"}, map[string]string{"a": "v0017"}} {
		expect(t, "v0017 .", inspect.Values(command), ".")
	}
	for _, prefix := range []string{"", "put-", "/k/", "k_"} {
		expect(t, "v0017 .", inspect.Values(prefix+base64.URLEncoding.EncodeToString([]byte("\xfb\xffa=v0017"))), ".")
	}
	expect(t, "v0002,v0001 .", inspect.Values([]any{"v0002", []byte("v0001"), "v0002"}), ".")
	for _, command := range []any{nil, 17, "v001", "no-op", make(chan int)} {
		expect(t, " .", inspect.Values(command), ".")
	}
}

func TestAnEntryHasNoValuesOfItsNeighbours(t *testing.T) {
	log := []*linked{nil, {term: 1}, {term: 2, command: "v0001", arrived: time.Now()}}
	log[1].next, log[1].owner = log[2], &log
	var list inspect.List
	entries, err := list.Entries(log)
	expect(t, "[{0 } {1 } {2 v0001}] <nil>", entries, err)
	log[2].term, log[2].command = 3, "v0002"
	entries, err = list.Entries(log[1:])
	expect(t, "[{1 } {3 v0002}] <nil>", entries, err)
	_, err = list.Entries([]string{"v0001"})
	expect(t, "has entries of type string without an integer Term", err)
}

func TestTheFirstIndexFollowsFromTheLast(t *testing.T) {
	type entry struct{ Term, LogIndex int32 }
	first, err := inspect.FirstIndex([]entry{{}, {2, 8}, {2, 9}})
	expect(t, "7 <nil>", first, err)
	_, err = inspect.FirstIndex([]entry{{1, 0}, {1, 0}, {1, 0}})
	expect(t, "has entries whose Index is not set", err)
	first, err = inspect.FirstIndex([]entry{{}, {1, 1}, {1, 2}, {2, 2}})
	expect(t, "0 <nil>", first, err)
	_, err = inspect.FirstIndex([]entry{{}, {1, 1}, {1, 2}, {2, 4}})
	expect(t, "skips an index", err)
}

type state int

func (s state) String() string { return []string{"StateLeader", "StatePreCandidate", "NotLeader"}[s] }

func TestRoles(t *testing.T) {
	var stored atomic.Value
	stored.Store("FOLLOWER")
	for role, wanted := range map[any]string{
		state(0): "leader", state(1): "pre-candidate", state(2): "other", true: "leader", false: "other",
		"Candidate": "candidate", "Learner": "other", "NODE_LEADER": "leader", "NoLeader": "other", &stored: "follower",
	} {
		got, err := inspect.Role(role)
		expect(t, wanted+" <nil>", got, err)
	}
}

func TestVotes(t *testing.T) {
	for vote, wanted := range map[any]string{
		2: "2", "2": "2", "b:1": "2", "node-b": "node-b",
		0: "false", -1: "false", "": "false", uint64(math.MaxUint64): "false", (*int)(nil): "false",
	} {
		got, err := inspect.Vote(vote, map[int]string{1: "a:1", 2: "b:1"})
		expect(t, wanted+" <nil>", got, err)
	}
	got, err := inspect.Vote(0, map[int]string{0: "a:1"})
	expect(t, "0 <nil>", got, err)
}

func TestFieldsOfEmbeddedStructsAndOfNil(t *testing.T) {
	type inner struct{ term atomic.Uint64 }
	type outer struct {
		*inner
		logs []*linked
	}
	node := &outer{&inner{}, []*linked{{term: 4}}}
	node.term.Store(3)
	for path, wanted := range map[string]string{"term": "3", "logs.0.term": "4", "logs.0.next.term": "<nil>", "logs.1": "<nil>"} {
		got, err := inspect.Field(node, path, func(reflect.Value) {})
		expect(t, wanted+" <nil>", got, err)
	}
}
