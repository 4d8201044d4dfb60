module a

// The oldest release that the overlay fits; see `.ci/slow go_releases`.
go 1.26

require raftref/goroutines v0.0.0

replace raftref/goroutines => ../../../../adapters/kits/world
