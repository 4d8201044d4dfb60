module raftref/kit

go 1.27
