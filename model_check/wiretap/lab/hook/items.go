package raftrefhook

import (
	"fmt"
	"reflect"
	"strings"
)

const mostRuns = 16

// An itemTable numbers the entries that one life has sent. Leaders repeat their logs thousands of
// times, so a request names them by runs of numbers.
type itemTable struct {
	numbers map[interface{}]int64
	keys    []interface{} // of the items after base
	base    int64
}

// runs writes the new elements of a list to the wire, and returns the list. The caller holds mu.
func (table *itemTable) runs(list reflect.Value) string {
	if table.numbers == nil {
		table.numbers, table.base = map[interface{}]int64{}, lastItem
		lastItem += mostLines
	}
	found := table.numbered(list, false)
	if len(found) > mostRuns { // as after backing up entry by entry
		found = table.numbered(list, true)
	}
	return "[" + strings.Join(found, ",") + "]"
}

func (table *itemTable) numbered(list reflect.Value, isAnew bool) (runs []string) {
	var first, last int64
	for i := 0; i < list.Len(); i++ {
		element := concrete(list.Index(i))
		var key interface{}
		if isFlat(element) { // which is several times faster
			key = element.Interface()
		} else {
			key = asJSON(element, 1, nil)
		}
		n, isKnown := last+1, true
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
			runs, first = append(runs, fmt.Sprintf("[%d,%d]", first, last)), n
		}
		last = n
	}
	return append(runs, fmt.Sprintf("[%d,%d]", first, last))
}

// isFlat says whether == compares all of a value.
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
