package main

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"regexp"
	"strings"
	"time"
)

func init() { scenarios["calls"] = scenario{servers: []func(){func() { makeCalls(false) }}} }

var port = regexp.MustCompile(`:\d+`)

// makeCalls makes random calls on the two ends of some connections, and prints their results.
//
// On real sockets, it reads the simulation's results from its input. They say only how long a read
// may wait, so that a busy machine causes no timeout.
func makeCalls(isReal bool) {
	random, simulated := rand.New(rand.NewPCG(seed, 1)), bufio.NewScanner(os.Stdin)
	do := func(name string, call func(patience time.Duration) (any, error)) {
		patience := time.Millisecond
		if isReal && simulated.Scan() && !strings.Contains(simulated.Text(), "timeout") {
			patience = 20 * time.Second
		}
		result, err := call(patience)
		fmt.Println(name, result, port.ReplaceAllString(fmt.Sprint(err), ":PORT"))
		time.Sleep(300 * time.Microsecond)
	}
	for range 40 {
		listener := must(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))
		address := listener.Addr().(*net.TCPAddr)
		ends := [2]*net.TCPConn{must(net.DialTCP("tcp", nil, address)), must(listener.AcceptTCP())}
		do("listen again", func(time.Duration) (any, error) { _, err := net.ListenTCP("tcp", address); return nil, err })
		do("accept", func(patience time.Duration) (any, error) {
			listener.SetDeadline(time.Now().Add(patience))
			return listener.Accept()
		})
		for range 14 {
			end, kind, size := random.IntN(2), random.IntN(20), 1+random.IntN(6)
			c := ends[end]
			do(fmt.Sprint("end ", end, " call ", kind), func(patience time.Duration) (any, error) {
				switch {
				case kind < 7:
					data := make([]byte, size)
					c.SetReadDeadline(time.Now().Add(patience))
					n, err := c.Read(data)
					return string(data[:n]), err
				case kind < 12:
					return c.Write([]byte("abcdef")[:size])
				case kind < 14:
					return (&net.Buffers{[]byte("g"), []byte("hijklm")[:size]}).WriteTo(c)
				case kind < 16:
					return nil, c.Close()
				case kind == 16:
					return nil, c.CloseWrite()
				case kind == 17:
					return nil, c.CloseRead()
				case kind == 18:
					return nil, c.SetLinger(0)
				}
				return nil, c.SetKeepAlivePeriod(time.Minute)
			})
		}
		waiting := must(net.DialTCP("tcp", nil, address))
		listener.Close()
		do("never accepted", func(patience time.Duration) (any, error) {
			waiting.SetDeadline(time.Now().Add(patience + time.Millisecond))
			return waiting.Read(make([]byte, 1))
		})
		do("closed listener", func(time.Duration) (any, error) { return listener.Accept() })
		for _, c := range append(ends[:], waiting) {
			c.Close()
		}
	}
}
