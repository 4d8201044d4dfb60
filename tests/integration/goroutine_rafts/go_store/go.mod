module cases

go 1.27

require (
	raftref/goroutines v0.0.0
)

// raft-ref writes the kit before each build. In a fresh clone, run `raft-ref adapter test` once.
replace (
	raftref/goroutines => ./.raft-ref/kit/goroutines
)
