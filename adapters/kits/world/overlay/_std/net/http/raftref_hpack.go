package http

import "golang.org/x/net/http2/hpack"

// RaftrefHeaderDecoder returns a decoder for the header blocks of one direction of an HTTP/2
// connection. The standard library has one, but only vendored.
func RaftrefHeaderDecoder() func(block []byte) (map[string]string, error) {
	decoder := hpack.NewDecoder(4096, nil)
	decoder.SetAllowedMaxDynamicTableSize(1 << 24)
	return func(block []byte) (map[string]string, error) {
		fields, err := decoder.DecodeFull(block)
		headers := make(map[string]string, len(fields))
		for _, field := range fields {
			headers[field.Name] = field.Value
		}
		return headers, err
	}
}
