// This file compresses the log entries in the recording of a run of the MIT 6.5840 Raft lab, which
// the checker raft-ref compares with the rules of Raft.
//
// Leaders resend the same entries thousands of times. So an entry is recorded once, as a numbered
// item, and a message lists ranges of numbers: [[1,3],[7,7]] stands for the items 1, 2, 3 and 7.

package raftrefhook

import (
	"fmt"
	"reflect"
	"strings"
)

// maxRanges is the number of ranges above which a list is recorded again, as one range of new
// items.
const maxRanges = 16

// An itemTable numbers the entries that one server has sent since its start.
type itemTable struct {
	numbers map[interface{}]int64 // by key, which is the entry itself or its JSON
	keys    []interface{}         // keys[i] is the key of item base+1+i
	base    int64                 // the table's numbers begin after base
}

// ranges records the new elements of a non-empty list, and returns the list as ranges in JSON. The
// caller holds the global lock mu.
func (table *itemTable) ranges(list reflect.Value) string {
	if table.numbers == nil {
		table.numbers = map[interface{}]int64{}
		// Each table reserves as many numbers as the recording can have lines, so that none
		// overlap.
		table.base = lastItem
		lastItem += maxLines
	}
	found := table.numbered(list, false)
	if len(found) > maxRanges { // as after backing up entry by entry
		found = table.numbered(list, true)
	}
	return "[" + strings.Join(found, ",") + "]"
}

// numbered returns the ranges for a list. It gives a new number to each unknown element, or to
// every element if isAnew. Among equal items, it prefers the item that continues the current range.
func (table *itemTable) numbered(list reflect.Value, isAnew bool) (ranges []string) {
	var first, last int64
	for i := 0; i < list.Len(); i++ {
		element := concrete(list.Index(i))
		var key interface{}
		if isFlat(element) { // a key without JSON is several times faster
			key = element.Interface()
		} else {
			key = asJSON(element, 1, nil)
		}
		n := last + 1
		isKnown := true
		if next := int(last - table.base); i == 0 || next >= len(table.keys) || table.keys[next] != key {
			n, isKnown = table.numbers[key]
		}
		if isAnew || !isKnown {
			table.keys = append(table.keys, key)
			n = table.base + int64(len(table.keys))
			table.numbers[key] = n
			record("item", `"n":%d,"v":%s`, n, asJSON(element, 1, nil))
		}
		if i == 0 {
			first = n
		} else if n != last+1 {
			ranges = append(ranges, fmt.Sprintf("[%d,%d]", first, last))
			first = n
		}
		last = n
	}
	return append(ranges, fmt.Sprintf("[%d,%d]", first, last))
}

// isFlat reports whether == compares the whole content of a value, so that it can be a map key.
func isFlat(value reflect.Value) bool {
	switch kind := value.Kind(); kind {
	case reflect.Interface:
		return value.IsNil() || isFlat(value.Elem())
	case reflect.Struct:
		for i := 0; i < value.NumField(); i++ {
			if !isFlat(value.Field(i)) {
				return false
			}
		}
		return true
	default:
		return kind == reflect.String || kind >= reflect.Bool && kind <= reflect.Uint64
	}
}
