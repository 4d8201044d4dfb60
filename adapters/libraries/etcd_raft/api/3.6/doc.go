// The adapter through which the checker raft-ref drives etcd's Raft library has a folder for each
// version's API, whose files replace their namesakes in ../.. at a build. Version 3.6 needs api.go
// and api_threads.go as they are. This empty file keeps its folder, so that the build tries that
// combination.

package main
