package main

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"syscall"
	"time"
	"unsafe"

	"raftref/goroutines/scheduler"
)

// say prints the time in whole seconds, and a result.
func say(values ...any) {
	fmt.Println(int(scheduler.Now().Seconds()), "s:", port.ReplaceAllString(fmt.Sprint(values...), ":PORT"))
}

func serve(l net.Listener, handle func(net.Conn)) {
	for {
		go handle(must(l.Accept()))
	}
}

func echoOn(network, address string) func() {
	return func() {
		serve(must(net.Listen(network, address)), func(c net.Conn) {
			io.Copy(c, c)
			c.Close()
		})
	}
}

func dial(address string) net.Conn {
	until(1)
	return must(net.Dial("tcp", address))
}

// ping writes to an echo, and prints what comes back.
func ping(c net.Conn) {
	c.Write([]byte("ping"))
	data := make([]byte, 4)
	n, err := io.ReadFull(c, data)
	say(string(data[:n]), " ", err)
}

func pingAt(seconds int) func() {
	return func() {
		c := dial(at(2))
		until(seconds)
		ping(c)
	}
}

func waitForBytes() {
	_, err := dial(at(2)).Read(make([]byte, 1))
	say(err)
}

func tryDial(network, address string) func() {
	return func() {
		until(3)
		if c, err := net.Dial(network, address); err != nil {
			say(err)
		} else {
			ping(c)
		}
	}
}

func cutAtTwo(w *world) {
	until(2)
	w.cut(true)
}

func powerCycle(w *world) {
	until(2)
	w.processes[2].Kill()
	w.PowerOff(2)
	until(5)
	w.start(2)
}

func certificate() *tls.Config {
	public, private, _ := ed25519.GenerateKey(rand.Reader)
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	chain := [][]byte{must(x509.CreateCertificate(rand.Reader, template, template, public, private))}
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: chain, PrivateKey: private}}, InsecureSkipVerify: true}
}

func init() {
	add := func(name string, client func(), do func(*world)) {
		scenarios[name] = scenario{servers: []func(){client, echoOn("tcp", ":7002")}, world: do}
	}
	add("partition", pingAt(3), func(w *world) { cutAtTwo(w); until(9); w.cut(false) })
	add("one-way", pingAt(3), func(w *world) {
		until(2)
		w.blocked[[2]int{2, 1}] = true
		until(9)
		w.cut(false)
	})
	add("reset", waitForBytes, func(w *world) { until(2); w.Reset(1, 2) })
	hints := func(w *world) { until(2); w.Reset(1, 2); until(4); fmt.Println(w.NotRedialled(), w.Unreached()) }
	add("no-redial", func() { net.Dial("tcp", at(9)); dial(at(2)).Read(make([]byte, 1)) }, hints)
	add("redial", func() { dial(at(2)).Read(make([]byte, 1)); dial(at(2)) }, hints)
	add("kill", tryDial("tcp", at(2)), func(w *world) { until(2); w.processes[2].Kill(); w.Kill(2) })
	add("power-write", pingAt(3), powerCycle)
	add("power-idle", waitForBytes, powerCycle)
	add("power-heal", waitForBytes, func(w *world) { powerCycle(w); until(7); w.Heal() })
	add("keep-alive", waitForBytes, cutAtTwo)
	add("retransmission", pingAt(3), cutAtTwo)
	add("connect-timeout", tryDial("tcp", at(2)), cutAtTwo)
	add("dial-deadline", func() { until(3); _, err := net.DialTimeout("tcp", at(2), time.Second); say(err) }, cutAtTwo)
	add("outside", tryDial("tcp", "raft.invalid:443"), nil)
	add("raw-ip", func() { net.ListenPacket("ip4:1", "127.0.0.1") }, nil)
	add("file", func() { dial(at(2)).(*net.TCPConn).File() }, nil)
	add("shared-port", func() {
		shared := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
			return c.Control(func(fd uintptr) { syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, 15, 1) })
		}}
		must(shared.Listen(context.Background(), "tcp", ":80"))
		must(shared.Listen(context.Background(), "tcp", ":80"))
		_, err := net.Listen("tcp", ":80")
		say(errors.Is(err, syscall.EADDRINUSE))
	}, nil)
	add("user-timeout", func() {
		c := dial(at(2))
		must(c.(*net.TCPConn).SyscallConn()).Control(func(fd uintptr) {
			syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, 18, 20_000)
		})
		until(3)
		ping(c)
	}, cutAtTwo)
	add("raw-read", func() {
		c, data := dial(at(2)), make([]byte, 4)
		c.Write([]byte("ping"))
		must(c.(*net.TCPConn).SyscallConn()).Read(func(fd uintptr) bool {
			_, err := syscall.Read(int(fd), data)
			return err != syscall.EAGAIN
		})
		say(string(data))
	}, nil)
	add("raw-vectors", func() {
		raw := must(dial(at(2)).(*net.TCPConn).SyscallConn())
		call := func(trap uintptr, data []byte) func(uintptr) bool {
			vectors := []syscall.Iovec{{Base: &data[0], Len: 1}, {Base: &data[1], Len: 3}}
			return func(fd uintptr) bool {
				_, _, errno := syscall.Syscall(trap, fd, uintptr(unsafe.Pointer(&vectors[0])), 2)
				return errno != syscall.EAGAIN
			}
		}
		data := make([]byte, 4)
		raw.Write(call(syscall.SYS_WRITEV, []byte("ping")))
		raw.Read(call(syscall.SYS_READV, data))
		say(string(data))
	}, nil)
	add("full-buffer", func() {
		c, data := dial(at(2)), make([]byte, 6<<20)
		rand.Read(data)
		until(3)
		go func() {
			must(c.Write(data))
			say("written")
			c.(*net.TCPConn).CloseWrite()
		}()
		say(bytes.Equal(must(io.ReadAll(c)), data))
	}, func(w *world) { cutAtTwo(w); until(9); w.cut(false) })
	add("short-reads", func() {
		c, short := dial(at(2)), 0
		for range 20 {
			data := make([]byte, 2000)
			c.Write(data)
			n := must(c.Read(data))
			if must(io.ReadFull(c, data[n:])) > 0 {
				short++
			}
		}
		say(0 < short && short < 20)
	}, nil)

	scenarios["port-0"] = scenario{servers: []func(){pingAt(1), echoOn("tcp", ":0")}}
	scenarios["unix"] = scenario{servers: []func(){tryDial("unix", "/tmp/2.sock"), echoOn("unix", "/tmp/2.sock")}}
	scenarios["tls"] = scenario{servers: []func(){
		func() { ping(tls.Client(dial(at(2)), certificate())) },
		func() { serve(must(tls.Listen("tcp", at(2), certificate())), func(c net.Conn) { io.Copy(c, c) }) },
	}}
	name := func() {
		serve(must(net.Listen("tcp", ":80")), func(c net.Conn) { fmt.Fprint(c, self) })
	}
	ask := func() {
		go name()
		var answers []string
		for _, host := range []string{"raft-3.example.com", "10.1.1.2", "localhost"} {
			data := make([]byte, 1)
			dial(host + ":80").Read(data)
			answers = append(answers, string(data))
		}
		say(answers)
	}
	scenarios["hosts"] = scenario{servers: []func(){ask, name, name}, addresses: []string{"one:80", "10.1.1.2:80", "http://raft-3.example.com:80"}}
	scenarios["ambiguous"] = scenario{servers: []func(){tryDial("tcp", "two:80"), name, name}}
}
