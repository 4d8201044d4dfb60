// This file passes on what the servers print, so that the user can read their logs beside a finding.

package main

import (
	"bufio"
	"bytes"
	"fmt"
	"os"

	"raftref/goroutines/steering"
)

var output = bufio.NewWriterSize(os.Stdout, 64<<10)

func flushOutput() { output.Flush() }

// printer returns a function that prints a life's output, with the time and the server before each
// line. It is nil if the output is not wanted.
func printer(id int) func(data []byte) {
	if steering.Setting("OUTPUT") == "0" {
		return nil
	}
	return func(data []byte) {
		for line := range bytes.Lines(data) {
			fmt.Fprintf(output, "[%.3f ms server %d] %s\n", milliseconds(now()), id, bytes.TrimSuffix(line, []byte("\n")))
		}
	}
}
