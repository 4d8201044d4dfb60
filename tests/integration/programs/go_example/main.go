// This file makes the example for goroutines an ordinary program: server ID DIR ADDRESS...
//
// A client sends a line "KEY VALUE", "KEY" or "?" to port 8000, and gets "=ANSWER" or an error.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"strings"
)

func main() {
	id, _ := strconv.Atoi(os.Args[1])
	node, err := Start(id, os.Args[3:], os.Args[2], func(int, Operation) {})
	if err != nil {
		log.Fatal(err)
	}
	listener, err := net.Listen("tcp", ":8000")
	for err == nil {
		var conn net.Conn
		if conn, err = listener.Accept(); err == nil {
			go serve(node, conn)
		}
	}
	log.Fatal(err)
}

func serve(node *Node, conn net.Conn) {
	defer conn.Close()
	for lines := bufio.NewReader(conn); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			return
		}
		fmt.Fprintln(conn, answer(node, strings.TrimSpace(line)))
	}
}

func answer(node *Node, request string) string {
	if request == "?" {
		node.mu.Lock()
		defer node.mu.Unlock()
		return fmt.Sprint("=", node.term, " ", node.role, " ", node.commitIndex)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 6*maxElectionTimeout)
	defer cancel()
	key, value, _ := strings.Cut(request, " ")
	result, err := node.Execute(ctx, Operation{Key: key, Value: value})
	if err != nil {
		return err.Error()
	}
	return "=" + result
}
