module a

go 1.26

require raftref/goroutines v0.0.0

replace raftref/goroutines => ../../../../adapters/kits/world
