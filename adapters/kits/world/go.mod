module raftref/goroutines

go 1.26
