// This file reads the log of a user's Raft, whatever type its entries have. It finds each entry's term
// and index by the usual names of fields, and its command by the client's value in it (values.go). The
// kit's sampler calls it each time that it reads a server's state.

package inspect

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unsafe"

	"raftref/goroutines/protocol"
)

// A List reads a slice of entries or commands again and again. It searches only the elements whose
// memory has changed since the last time.
type List struct {
	memory  []string
	entries []protocol.Entry
}

// Commands returns the values in each command of a slice. The result is valid until the next call.
func (l *List) Commands(slice any) ([]protocol.Entry, error) {
	return l.read(slice, func(reflect.Value) (int64, error) { return 0, nil })
}

// Entries returns the term and the values of each entry of a slice, as Commands does.
func (l *List) Entries(slice any) ([]protocol.Entry, error) { return l.read(slice, termOf) }

func (l *List) read(slice any, term func(reflect.Value) (int64, error)) ([]protocol.Entry, error) {
	list := concrete(reflect.ValueOf(slice))
	if list.Kind() != reflect.Slice {
		return nil, fmt.Errorf("is of type %T: give a slice", slice)
	}
	for i := range list.Len() {
		element := list.Index(i)
		if element.Kind() == reflect.Pointer && !element.IsNil() {
			element = element.Elem()
		}
		memory := unsafe.String((*byte)(element.Addr().UnsafePointer()), element.Type().Size())
		if i == len(l.memory) {
			l.memory, l.entries = append(l.memory, ""), append(l.entries, protocol.Entry{})
		} else if l.memory[i] == memory {
			continue
		}
		number, err := term(concrete(element))
		if err != nil {
			return nil, err
		}
		l.memory[i], l.entries[i] = strings.Clone(memory), protocol.Entry{Term: number, Values: valuesIn(element)}
	}
	l.memory, l.entries = l.memory[:list.Len()], l.entries[:list.Len()]
	return l.entries, nil
}

var (
	termNames  = []string{"term", "logterm", "entryterm", "termnumber", "termnum", "termid", "leaderterm", "currentterm", "termreceived"}
	indexNames = []string{"index", "logindex", "entryindex", "idx"}
)

func termOf(entry reflect.Value) (int64, error) {
	if !entry.IsValid() { // a sentinel
		return 0, nil
	}
	if term, ok := numberNamed(entry, termNames, true); ok {
		return term, nil
	}
	return 0, fmt.Errorf("has entries of type %s without an integer Term: give a slice of goroutines.Entry", entry.Type())
}

// numberNamed returns the integer field with one of these names, in a struct or one of its fields.
func numberNamed(entry reflect.Value, names []string, mayNest bool) (int64, bool) {
	if entry.Kind() != reflect.Struct {
		return 0, false
	}
	entry = addressable(entry)
	for i := range entry.NumField() {
		name := strings.ReplaceAll(strings.ToLower(entry.Type().Field(i).Name), "_", "")
		if slices.Contains(names, name) {
			field := concrete(readable(entry.Field(i)))
			if number, ok := integer(field); ok || !field.IsValid() {
				return number, true
			}
		}
	}
	for i := 0; mayNest && i < entry.NumField(); i++ {
		if entry.Field(i).Kind() == reflect.Interface { // a command, whose numbers are not the entry's
			continue
		}
		if number, ok := numberNamed(concrete(readable(entry.Field(i))), names, false); ok {
			return number, true
		}
	}
	return 0, false
}

// ErrGap says that a log skips an index.
var ErrGap = errors.New("skips an index")

// FirstIndex returns the index of the first entry of a slice that is not empty, by the entries' own
// indexes. The first entry's may be wrong, since it may be a sentinel.
func FirstIndex(slice any) (int64, error) {
	list := concrete(reflect.ValueOf(slice))
	last := list.Len() - 1
	index, ok := numberNamed(concrete(list.Index(last)), indexNames, true)
	if !ok {
		return 0, errors.New("has entries without an Index: set State.FirstIndex to the index of the first one, as Commit counts")
	}
	first := index - int64(last)
	if last > 1 {
		// The indexes are not consecutive if the second entry disagrees with the last.
		if second, _ := numberNamed(concrete(list.Index(1)), indexNames, true); second != first+1 {
			switch {
			case index == 0:
				return 0, errors.New("has entries whose Index is not set: set State.FirstIndex to the index of the first one, as Commit counts")
			case second > first+1: // an index repeats, which the checker must see
				return second - 1, nil
			}
			return 0, ErrGap
		}
	}
	return first, nil
}
