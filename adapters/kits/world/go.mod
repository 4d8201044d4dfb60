module raftref/goroutines

// Not the latest Go: a run that was saved with Go 1.26 replays only with that release.
go 1.26
