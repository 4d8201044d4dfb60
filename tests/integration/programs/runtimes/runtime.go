// Uses the calls by which Go copies between files and sockets, and its children and signals.
package main

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// pair returns both ends of a connection.
func pair(network, address string) (net.Conn, net.Conn) {
	listener := must(net.Listen(network, address))
	return must(net.Dial(network, listener.Addr().String())), must(listener.Accept())
}

func pass(to io.WriteCloser, from io.Reader) {
	must(io.Copy(to, from))
	to.Close()
}

func main() {
	must(0, os.Chdir(os.Args[1]))
	data := bytes.Repeat([]byte("snapshot"), 300_000)
	must(0, os.WriteFile("first", data, 0o600))
	pass(must(os.Create("second")), must(os.Open("first"))) // copy_file_range
	localSender, localReceiver := pair("unix", "socket")
	sender, receiver := pair("tcp", "127.0.0.1:0")
	go pass(localSender, must(os.Open("second")))                        // sendfile
	go pass(sender, localReceiver)                                       // splice
	must(io.CopyN(must(os.Create("third")), receiver, int64(len(data)))) // splice
	fmt.Println(bytes.Equal(must(os.ReadFile("third")), data))

	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1)
	fmt.Println(exec.Command("sh", "-c", "kill -USR1 $PPID; exit 3").Run(), <-signals)
	child := exec.Command("sleep", "100")
	must(0, child.Start())
	must(0, child.Process.Kill())
	fmt.Println(child.Wait(), must(net.InterfaceByName("lo")).Flags&net.FlagLoopback)
}
