// This file converts the RPC arguments and replies of a solution of the MIT 6.5840 Raft lab to
// JSON, for the recording that the checker raft-ref compares with the rules of Raft.
//
// Students define their own message types, so the conversion uses reflection. Bytes and long
// strings are replaced by digests, to keep the recording small.

package raftrefhook

import (
	"fmt"
	"hash/fnv"
	"reflect"
	"sort"
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	// longestText is the length in bytes up to which a string is recorded as it is.
	longestText = 40
	// maxDepth is the nesting beyond which a value is recorded as null.
	maxDepth = 12
)

// message returns a request or a reply as a JSON object. A list of structs, such as log entries,
// becomes ranges of their numbers in the sender's table of items. The caller holds mu.
func message(value reflect.Value, items *itemTable) string {
	value = concrete(value)
	if value.Kind() != reflect.Struct {
		return `{"value":` + asJSON(value, 1, nil) + "}"
	}
	return asJSON(value, 0, items)
}

// concrete returns the value behind any pointers and interfaces.
func concrete(value reflect.Value) reflect.Value {
	for value.Kind() == reflect.Ptr || value.Kind() == reflect.Interface {
		value = value.Elem()
	}
	return value
}

// asJSON returns any value as JSON. If items is nil, lists of structs are written in full.
func asJSON(value reflect.Value, depth int, items *itemTable) string {
	value = concrete(value)
	if !value.IsValid() || depth > maxDepth {
		return "null"
	}
	var parts []string
	switch value.Kind() {
	case reflect.Bool:
		return strconv.FormatBool(value.Bool())
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return strconv.FormatInt(value.Int(), 10)
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return strconv.FormatUint(value.Uint(), 10)
	case reflect.String:
		return quoted(value.String())
	case reflect.Struct:
		return "{" + strings.Join(fields(value, depth, items), ",") + "}"
	case reflect.Map:
		for _, key := range value.MapKeys() {
			element := asJSON(value.MapIndex(key), depth+1, nil)
			parts = append(parts, quoted(fmt.Sprint(key))+":"+element)
		}
		sort.Strings(parts)
		return "{" + strings.Join(parts, ",") + "}"
	case reflect.Slice, reflect.Array:
		if value.Kind() == reflect.Slice && value.Type().Elem().Kind() == reflect.Uint8 {
			return digest(value.Bytes())
		}
		if items != nil && value.Len() > 0 && concrete(value.Index(0)).Kind() == reflect.Struct {
			return items.ranges(value)
		}
		for i := 0; i < value.Len(); i++ {
			parts = append(parts, asJSON(value.Index(i), depth+1, nil))
		}
		return "[" + strings.Join(parts, ",") + "]"
	}
	return quoted(fmt.Sprint(value))
}

// fields returns "name":value for each exported field of a struct, and flattens embedded structs.
// It notes unexported fields, which the lab's encoding, gob, silently drops.
func fields(value reflect.Value, depth int, items *itemTable) []string {
	var parts []string
	kind := value.Type()
	for i := 0; i < kind.NumField(); i++ {
		field := kind.Field(i)
		switch inner := concrete(value.Field(i)); {
		case field.PkgPath != "":
			if kind.PkgPath() != "time" && kind.PkgPath() != "sync" {
				note("unexported", kind.Name()+"."+field.Name)
			}
		case field.Anonymous && inner.Kind() == reflect.Struct && !isShadowed(inner.Type(), kind):
			parts = append(parts, fields(inner, depth+1, items)...)
		default:
			parts = append(parts, `"`+field.Name+`":`+asJSON(inner, depth+1, items))
		}
	}
	return parts
}

// isShadowed reports whether a field name of the embedded struct inner is hidden or ambiguous in
// outer.
func isShadowed(inner, outer reflect.Type) bool {
	for i := 0; i < inner.NumField(); i++ {
		if field, found := outer.FieldByName(inner.Field(i).Name); !found || len(field.Index) == 1 {
			return true
		}
	}
	return false
}

// quoted returns a JSON string with the text if that is short and printable, and otherwise with its
// digest.
func quoted(text string) string {
	isOdd := func(char rune) bool { return !strconv.IsPrint(char) || char == utf8.RuneError }
	if len(text) > longestText || strings.IndexFunc(text, isOdd) >= 0 {
		return digest([]byte(text))
	}
	return strconv.Quote(text)
}

// digest returns a JSON string with the length and the hash of data.
func digest(data []byte) string {
	sum := fnv.New64a()
	sum.Write(data)
	return fmt.Sprintf(`"%d bytes, %x"`, len(data), sum.Sum64())
}

// name returns a text of any length as a JSON string, with ? for each character that needs an
// escape.
func name(text string) string {
	plain := func(char rune) rune {
		if char < ' ' || char == '"' || char == '\\' {
			return '?'
		}
		return char
	}
	return `"` + strings.Map(plain, text) + `"`
}

// field returns the first of the named fields that a struct has, or the zero Value.
func field(value reflect.Value, names ...string) reflect.Value {
	for _, fieldName := range names {
		if found := value.FieldByName(fieldName); found.IsValid() {
			return found
		}
	}
	return reflect.Value{}
}

func isTrue(value reflect.Value) bool { return value.Kind() == reflect.Bool && value.Bool() }

// asInt returns a number as an int, and 0 for any other value.
func asInt(value reflect.Value) int {
	if !value.IsValid() || !value.Type().ConvertibleTo(reflect.TypeOf(0)) {
		return 0
	}
	return int(value.Convert(reflect.TypeOf(0)).Int())
}
