module go.etcd.io/raft/v3/raft-check

go 1.27

require (
	go.etcd.io/raft/v3 v3.0.0
	raftref/kit v0.0.0
)

require (
	github.com/gogo/protobuf v1.3.2 // indirect
	github.com/golang/protobuf v1.5.4 // indirect
	google.golang.org/protobuf v1.33.0 // indirect
)

// raft-ref writes the kit before each build. In a fresh clone, run `raft-ref adapter test` once.
replace (
	go.etcd.io/raft/v3 => ..
	raftref/kit => ../.raft-ref/kit/go
)
