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
	longestText = 40
	deepest     = 12
)

// message is a request or a reply as JSON, with lists of structs as runs of its sender's items.
// The caller holds mu.
func message(value reflect.Value, items *itemTable) string {
	if value = concrete(value); value.Kind() != reflect.Struct {
		return `{"value":` + asJSON(value, 1, nil) + "}"
	}
	return asJSON(value, 0, items)
}

func concrete(value reflect.Value) reflect.Value {
	for value.Kind() == reflect.Ptr || value.Kind() == reflect.Interface {
		value = value.Elem()
	}
	return value
}

func asJSON(value reflect.Value, depth int, items *itemTable) string {
	if value = concrete(value); !value.IsValid() || depth > deepest {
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
			return items.runs(value)
		}
		for i := 0; i < value.Len(); i++ {
			parts = append(parts, asJSON(value.Index(i), depth+1, nil))
		}
		return "[" + strings.Join(parts, ",") + "]"
	}
	return quoted(fmt.Sprint(value))
}

// fields are those that gob sends. Those of an embedded struct count as the outer one's.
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

func isShadowed(inner, outer reflect.Type) bool {
	for i := 0; i < inner.NumField(); i++ {
		if field, found := outer.FieldByName(inner.Field(i).Name); !found || len(field.Index) == 1 {
			return true
		}
	}
	return false
}

// quoted is a short plain text as it is, and the digest of any other.
func quoted(text string) string {
	isOdd := func(each rune) bool { return !strconv.IsPrint(each) || each == utf8.RuneError }
	if len(text) > longestText || strings.IndexFunc(text, isOdd) >= 0 {
		return digest([]byte(text))
	}
	return strconv.Quote(text)
}

func digest(data []byte) string {
	sum := fnv.New64a()
	sum.Write(data)
	return fmt.Sprintf(`"%d bytes, %x"`, len(data), sum.Sum64())
}

// name is any text as a JSON string.
func name(text string) string {
	plain := func(each rune) rune {
		if each < ' ' || each == '"' || each == '\\' {
			return '?'
		}
		return each
	}
	return `"` + strings.Map(plain, text) + `"`
}

// field is the first of these fields that a struct has.
func field(value reflect.Value, names ...string) reflect.Value {
	for _, each := range names {
		if found := value.FieldByName(each); found.IsValid() {
			return found
		}
	}
	return reflect.Value{}
}

func isTrue(value reflect.Value) bool { return value.Kind() == reflect.Bool && value.Bool() }

func asInt(value reflect.Value) int {
	if !value.IsValid() || !value.Type().ConvertibleTo(reflect.TypeOf(0)) {
		return 0
	}
	return int(value.Convert(reflect.TypeOf(0)).Int())
}
