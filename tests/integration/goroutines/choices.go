// This file adds to the example the steps of tests/support/linux_choices.py, and a store and a transport
// with the bug that $CASE names.

package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

var bug = os.Getenv("CASE")

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func listing(dir string) []string {
	directory := must(os.Open(dir))
	defer directory.Close()
	return must(directory.Readdirnames(-1))
}

// nextSegment returns the path of this life's file, which begins as a copy of the newest one.
func nextSegment(dir string) string {
	names := listing(dir)
	if bug != "trusts-the-order" {
		slices.Sort(names)
	}
	path := filepath.Join(dir, fmt.Sprintf("%06d", len(names)))
	if len(names) > 0 {
		os.WriteFile(path, must(os.ReadFile(filepath.Join(dir, names[len(names)-1]))), 0o600)
	}
	return path
}

// tryWrite makes one system call that takes any bytes.
func tryWrite(conn net.Conn, data []byte) (count int, err error) {
	raw, err := conn.(syscall.Conn).SyscallConn()
	if err != nil {
		return 0, err
	}
	failure := raw.Write(func(descriptor uintptr) bool {
		count, err = syscall.Write(int(descriptor), data)
		return err != syscall.EAGAIN
	})
	if failure != nil {
		return 0, failure
	}
	return count, err
}

// framed puts a length before each write.
type framed struct {
	net.Conn
	unread bytes.Buffer
}

func (c *framed) Write(data []byte) (int, error) {
	rest := append(binary.BigEndian.AppendUint32(nil, uint32(len(data))), data...)
	for len(rest) > 0 {
		count, err := tryWrite(c.Conn, rest)
		if err != nil {
			return 0, err
		}
		if rest = rest[count:]; bug == "ignores-the-count" {
			break
		}
	}
	return len(data), nil
}

func (c *framed) Read(data []byte) (int, error) {
	if c.unread.Len() == 0 {
		header, least := make([]byte, 4), 4
		if bug == "expects-a-whole-header" {
			least = 1
		}
		if _, err := io.ReadAtLeast(c.Conn, header, least); err != nil {
			return 0, err
		}
		length := binary.BigEndian.Uint32(header)
		if length > 16<<20 && bug == "expects-a-whole-header" {
			panic("a frame is too long")
		}
		if _, err := io.CopyN(&c.unread, c.Conn, int64(length)); err != nil {
			return 0, err
		}
	}
	return c.unread.Read(data)
}

func acceptAll(listener net.Listener, serve func(io.ReadWriteCloser)) {
	for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
		go serve(&framed{Conn: conn})
	}
}

const line = "{\"hello\": \"0123456789\"}\n"

// takeSteps lets server 2 echo, and server 1 print the result of each step, unless there are none.
func takeSteps(id int, peer, steps string) {
	host, _, _ := net.SplitHostPort(peer)
	address := net.JoinHostPort(host, "9000")
	if steps != "" && id == 2 {
		go echoLines(must(net.Listen("tcp", address)))
		go echoDatagrams(must(net.ListenPacket("udp", address)))
	}
	if steps != "" && id == 1 {
		time.Sleep(100 * time.Millisecond)
		for step := range strings.SplitSeq(steps, ";") {
			fmt.Printf("%s: %s\n", step, resultOf(step, address))
		}
	}
}

func echoLines(listener net.Listener) {
	for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
		go func() {
			lines := bufio.NewReader(conn)
			for text, err := lines.ReadBytes('\n'); err == nil; text, err = lines.ReadBytes('\n') {
				conn.Write(text)
			}
		}()
	}
}

func echoDatagrams(endpoint net.PacketConn) {
	data := make([]byte, 100)
	for count, sender, err := endpoint.ReadFrom(data); err == nil; count, sender, err = endpoint.ReadFrom(data) {
		endpoint.WriteTo(data[:count], sender)
	}
}

func resultOf(step, peer string) string {
	var name string
	var size, buffer int
	fmt.Sscan(step, &name, &size, &buffer)
	taken := func(count int, err error) string {
		if must(count, err) == size {
			return "whole"
		}
		return fmt.Sprint(count)
	}
	network := "tcp"
	switch name {
	case "list":
		return order(size)
	case "list-long":
		return strings.NewReplacer("by-name", "stable", "mixed", "stable").Replace(order(size))
	case "file":
		return taken(syscall.Write(int(must(os.CreateTemp("", "")).Fd()), make([]byte, size)))
	case "datagram", "read-datagram":
		network = "udp"
	}
	conn := must(net.Dial(network, peer))
	defer conn.Close()
	if buffer > 0 {
		conn.(*net.TCPConn).SetWriteBuffer(buffer)
	}
	if name == "send" {
		return taken(conn.Write(make([]byte, size)))
	} else if size > 0 {
		return taken(tryWrite(conn, make([]byte, size)))
	}
	result, reply, least := "whole", make([]byte, len(line)), 1
	if name == "read-all" {
		least = len(line)
	}
	for range 12 {
		conn.Write([]byte(line))
		if count := must(io.ReadAtLeast(conn, reply, least)); count < len(line) {
			result = "short"
			must(io.ReadFull(conn, reply[count:]))
		}
		if string(reply) != line {
			return "garbled"
		}
	}
	return result
}

func order(count int) string {
	dir := must(os.MkdirTemp("", ""))
	var names []string
	for number := range count {
		names = append(names, fmt.Sprintf("%04d", number))
		os.WriteFile(filepath.Join(dir, names[number]), nil, 0o600)
	}
	listed := listing(dir)
	if !slices.Equal(listed, listing(dir)) || !slices.Equal(slices.Sorted(slices.Values(listed)), names) {
		return "unstable"
	}
	if slices.IsSorted(listed) {
		return "by-name"
	}
	if slices.Reverse(listed); slices.IsSorted(listed) {
		return "reversed"
	}
	return "mixed"
}
