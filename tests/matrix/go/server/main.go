// This program is one server of the store: server TRAITS BUG DIR ID HOST...
//
// A client sends one line to port 8000: "set KEY VALUE", "get KEY", or "state". The answer
// is a line that begins with "ok" or "error".
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"strings"

	"matrix/raft"
)

const shownEntries = 64

func main() {
	id, _ := strconv.Atoi(os.Args[4])
	hosts, addresses := os.Args[5:], map[int]string{}
	for i, host := range hosts {
		addresses[i+1] = host + ":7000"
	}
	n, err := raft.Start(raft.Settings{Style: raft.StyleOf(os.Args[1]), Bug: os.Args[2], Dir: os.Args[3], ID: id, Addresses: addresses})
	if err != nil {
		log.Fatal(err)
	}
	listener, err := net.Listen("tcp", hosts[id-1]+":8000")
	if err != nil {
		log.Fatal(err)
	}
	for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
		go serve(n, conn)
	}
}

func serve(n *raft.Node, conn net.Conn) {
	defer conn.Close()
	line, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		return
	}
	if result, err := answer(n, strings.Fields(line)); err != nil {
		fmt.Fprintln(conn, "error", err)
	} else {
		fmt.Fprintln(conn, "ok", result)
	}
}

func answer(n *raft.Node, words []string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 6*raft.ElectionTimeout)
	defer cancel()
	switch words[0] {
	case "set":
		return "", n.Write(ctx, words[1], words[2])
	case "get":
		return n.Read(ctx, words[1])
	}
	// The end of the log is enough, and keeps the answer short.
	state := n.State()
	first := max(0, len(state.Log)-shownEntries)
	state.Log = state.Log[first:]
	text, err := json.Marshal(struct {
		raft.State
		First int
	}{state, first + 1})
	return string(text), err
}
