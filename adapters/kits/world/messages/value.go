// This file defines the generic form into which all decoders of this package turn a message, whether
// it was gob, JSON or Protocol Buffers. It also reads JSON into that form, and writes it as JSON for
// the wire, the recording of a run's messages.

package messages

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A decoded value is nil, a bool, an int64, a float64, a string, a list ([]any) or an object. A string
// may hold any bytes. An unsigned number from 2⁶³ on is negative: as an index, it stands for -1.
type (
	object []field
	field  struct {
		name  string
		value any
	}
)

// maxSize is the most bytes of one message that are decoded, and maxDepth its deepest nesting.
const (
	maxSize  = 64 << 20
	maxDepth = 64
)

// maxText is the length above which a digest replaces a string on the wire.
const maxText = 256

// sorted orders the entries of a map, which encoders write in a random order.
func (o object) sorted() object {
	slices.SortStableFunc(o, func(a, b field) int { return strings.Compare(a.name, b.name) })
	return o
}

// get returns the value of the field with exactly this name, or nil.
func (o object) get(name string) any {
	for _, f := range o {
		if f.name == name {
			return f.value
		}
	}
	return nil
}

// keyText returns the name for a key of a map.
func keyText(key any) string {
	if text, ok := key.(string); ok {
		return text
	}
	return string(appendJSON(nil, key))
}

func appendJSON(out []byte, value any) []byte {
	switch v := value.(type) {
	case bool:
		return strconv.AppendBool(out, v)
	case int64:
		return strconv.AppendInt(out, v, 10)
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) {
			return appendString(out, strconv.FormatFloat(v, 'g', -1, 64))
		}
		return strconv.AppendFloat(out, v, 'g', -1, 64)
	case string:
		return appendString(out, v)
	case []any:
		out = append(out, '[')
		for i, element := range v {
			if i > 0 {
				out = append(out, ',')
			}
			out = appendJSON(out, element)
		}
		return append(out, ']')
	case object:
		out = append(out, '{')
		for i, f := range v {
			if i > 0 {
				out = append(out, ',')
			}
			out = appendJSON(append(appendString(out, f.name), ':'), f.value)
		}
		return append(out, '}')
	}
	return append(out, "null"...)
}

// appendString writes text as it is, other bytes in Base64, and a digest for either if it is long.
func appendString(out []byte, text string) []byte {
	if len(text) <= maxText && isPlain(text) {
		return append(append(append(out, '"'), text...), '"')
	}
	if len(text) > maxText {
		sum := sha256.Sum256([]byte(text))
		text = strconv.Itoa(len(text)) + " bytes, SHA-256 " + hex.EncodeToString(sum[:8])
	} else if !isText(text) {
		text = base64.StdEncoding.EncodeToString([]byte(text))
	}
	out = append(out, '"')
	for _, c := range []byte(text) {
		if at := strings.IndexByte("\"\\\n\r\t", c); at >= 0 {
			out, c = append(out, '\\'), `"\nrt`[at]
		}
		out = append(out, c)
	}
	return append(out, '"')
}

// isPlain reports whether a text is ASCII that JSON need not escape, as nearly all are.
func isPlain(text string) bool {
	for _, c := range []byte(text) {
		if c < ' ' || c > '~' || c == '"' || c == '\\' {
			return false
		}
	}
	return true
}

func isText(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool {
		return unicode.IsControl(r) && r != '\n' && r != '\r' && r != '\t'
	})
}

// A jsonDecoder reads JSON values, and keeps the order of their fields.
type jsonDecoder struct{ *json.Decoder }

func newJSONDecoder(r io.Reader) jsonDecoder {
	d := json.NewDecoder(r)
	d.UseNumber()
	return jsonDecoder{d}
}

// next returns a value as soon as its last byte is there.
func (d jsonDecoder) next() (value any, err error) {
	defer catch(&err)
	return d.value(0), nil
}

func (d jsonDecoder) value(depth int) any {
	token, err := d.Token()
	require(err == nil && depth < maxDepth)
	switch token {
	case json.Delim('['):
		list := []any{}
		for d.More() {
			list = append(list, d.value(depth+1))
		}
		d.end()
		return list
	case json.Delim('{'):
		o := object{}
		for d.More() {
			o = append(o, field{keyText(d.value(depth)), d.value(depth + 1)})
		}
		d.end()
		return o
	}
	if number, ok := token.(json.Number); ok {
		return parseNumber(string(number))
	}
	return token
}

func (d jsonDecoder) end() {
	_, err := d.Token()
	require(err == nil)
}

func parseNumber(text string) any {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n
	}
	if n, err := strconv.ParseUint(text, 10, 64); err == nil {
		return int64(n)
	}
	n, _ := strconv.ParseFloat(text, 64)
	return n
}

// malformed is the panic by which a decoder gives up; catch turns it into an error.
type malformed struct{}

func (malformed) Error() string { return "malformed" }

func require(condition bool) {
	if !condition {
		panic(malformed{})
	}
}

func catch(err *error) {
	switch problem := recover().(type) {
	case nil:
	case malformed:
		*err = problem
	default:
		panic(problem)
	}
}
