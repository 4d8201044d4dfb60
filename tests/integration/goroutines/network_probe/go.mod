module probe

go 1.27

require raftref/goroutines v0.0.0

replace raftref/goroutines => ../../../../adapters/kits/world
