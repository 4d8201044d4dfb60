module matrix

go 1.27

require raftref/goroutines v0.0.0

replace raftref/goroutines => ./.raft-ref/kit/goroutines
