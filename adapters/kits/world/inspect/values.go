// This file translates the values that an adapter takes from its Raft into one form: a number of any
// integer type, a role in any spelling, a vote as an id or an address. It also finds a client's value,
// such as v0017, anywhere in a command. These values identify commands, whatever their encoding.

package inspect

import (
	"encoding/base64"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"raftref/goroutines/protocol"
)

// Integer returns a number of any integer type. The highest unsigned numbers, which some Rafts use
// for "none", become negative.
func Integer(number any) (int64, error) {
	if result, ok := integer(concrete(reflect.ValueOf(number))); ok {
		return result, nil
	}
	return 0, fmt.Errorf("is %v, of type %[1]T: give an integer", number)
}

func integer(value reflect.Value) (int64, bool) {
	switch {
	case value.CanInt():
		return value.Int(), true
	case value.Kind() == reflect.Uint32:
		return int64(int32(value.Uint())), true
	case value.CanUint():
		return int64(value.Uint()), true
	}
	return 0, false
}

// Role returns the role that a name, a fmt.Stringer or a bool ("is the leader") stands for.
func Role(role any) (string, error) {
	value := concrete(reflect.ValueOf(role))
	var name string
	switch {
	case !value.IsValid():
		return protocol.Other, nil
	case value.Kind() == reflect.Bool && value.Bool():
		return protocol.Leader, nil
	case value.Kind() == reflect.Bool:
		return protocol.Other, nil
	case value.Kind() == reflect.String:
		name = value.String()
	default:
		stringer, ok := addressable(value).Addr().Interface().(fmt.Stringer)
		if !ok {
			return "", fmt.Errorf("is %v, of type %[1]T, which has no name: give a bool, such as state == Leader", role)
		}
		name = stringer.String()
	}
	name = strings.ToLower(name)
	switch {
	case name == "f" || strings.Contains(name, "follow"):
		return protocol.Follower, nil
	case strings.Contains(name, "pre") && (strings.Contains(name, "candidat") || strings.Contains(name, "vot")):
		return protocol.PreCandidate, nil
	case slices.ContainsFunc(negations, func(word string) bool { return strings.Contains(name, word) }):
	case name == "c" || strings.Contains(name, "candidat"):
		return protocol.Candidate, nil
	case name == "l" || strings.Contains(name, "leader"):
		return protocol.Leader, nil
	}
	return protocol.Other, nil
}

// negations are parts of names such as "NotLeader". "NodeLeader" has none.
var negations = []string{"pre", "not", "non", "nol", "no ", "no_", "no-", "less"}

// Vote returns the id that a number or a name stands for, the name itself if it fits no server, or
// protocol.NoVote.
func Vote(vote any, addresses map[int]string) (any, error) {
	value := concrete(reflect.ValueOf(vote))
	var name string
	if number, ok := integer(value); ok {
		name = strconv.FormatInt(number, 10)
	} else if text, ok := textOf(value); ok {
		name = text
	} else if value.IsValid() {
		return nil, fmt.Errorf("is %v, of type %[1]T: give the id or the name of a server", vote)
	}
	id, err := strconv.Atoi(name)
	if _, isServer := addresses[id]; err == nil && isServer {
		return id, nil
	}
	if name == "" || err == nil && id <= 0 || slices.Contains(noVotes, strings.ToLower(name)) {
		return protocol.NoVote, nil
	}
	for id, address := range addresses {
		if name == address {
			return id, nil
		}
	}
	return name, nil
}

var noVotes = []string{"none", "nil", "null", "nobody", "-"}

func textOf(value reflect.Value) (string, bool) {
	switch {
	case value.Kind() == reflect.String:
		return value.String(), true
	case value.Kind() == reflect.Slice && value.Type().Elem().Kind() == reflect.Uint8:
		return string(value.Bytes()), true
	}
	return "", false
}

// Values returns the clients' values in a command or an entry, joined by commas. All else is left
// out, since it may differ between the servers' copies: a time of arrival, or a client's channel.
func Values(command any) string { return valuesIn(reflect.ValueOf(command)) }

func valuesIn(command reflect.Value) string {
	var search valueSearch
	search.visit(command, 0)
	return strings.Join(search.found, ",")
}

type valueSearch struct {
	found []string
	// path has the types of the enclosing structs. A further struct of such a type is another
	// entry, which a pointer to a neighbour or to the whole log leads to.
	path []reflect.Type
}

const deepest = 10

func (s *valueSearch) visit(value reflect.Value, depth int) {
	if text, ok := textOf(value); ok {
		s.scan(text)
		return
	}
	if depth > deepest {
		return
	}
	switch value.Kind() {
	case reflect.Pointer, reflect.Interface:
		s.visit(value.Elem(), depth+1)
	case reflect.Slice, reflect.Array:
		for i := range value.Len() {
			s.visit(value.Index(i), depth+1)
		}
	case reflect.Map:
		before := len(s.found)
		for entry := value.MapRange(); entry.Next(); {
			s.visit(entry.Value(), depth+1)
		}
		slices.Sort(s.found[before:])
	case reflect.Struct:
		if holdsNoCommand(value.Type()) || slices.Contains(s.path, value.Type()) {
			return
		}
		s.path = append(s.path, value.Type())
		for i := range value.NumField() {
			s.visit(value.Field(i), depth+1)
		}
		s.path = s.path[:len(s.path)-1]
	}
}

func holdsNoCommand(kind reflect.Type) bool {
	path := kind.PkgPath()
	return path == "time" || path == "sync" || path == "context" || strings.Contains(path, "protobuf/internal")
}

// scan adds the values in a text, and those in its Base64, as JSON writes bytes.
func (s *valueSearch) scan(text string) {
	s.scanPlain(text)
	for word := range strings.FieldsFuncSeq(text, isOutsideBase64) {
		if len(word) <= protocol.ValueLength {
			continue
		}
		// A prefix such as "put-" or "/kv/" may shift the groups of four letters.
		word = fromURLAlphabet.Replace(word)
		for shift := 0; shift < 4 && len(word)-shift > protocol.ValueLength; shift++ {
			decoded, _ := base64.RawStdEncoding.DecodeString(word[shift:])
			s.scanPlain(string(decoded))
		}
	}
}

func isOutsideBase64(r rune) bool {
	isAlphanumeric := 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9'
	return !isAlphanumeric && r != '+' && r != '/' && r != '-' && r != '_'
}

var fromURLAlphabet = strings.NewReplacer("-", "+", "_", "/")

func (s *valueSearch) scanPlain(text string) {
	for at := strings.IndexByte(text, 'v'); at >= 0; at = strings.IndexByte(text, 'v') {
		if text = text[at:]; protocol.BeginsWithValue(text) && !slices.Contains(s.found, text[:protocol.ValueLength]) {
			s.found = append(s.found, text[:protocol.ValueLength])
		}
		text = text[1:]
	}
}
