// This program is the supervisor, which the world starts for each life of a server that is a Linux program.
package main

import "raftref/goroutines/supervisor"

func main() { supervisor.Main() }
