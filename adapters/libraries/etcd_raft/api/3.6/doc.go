// etcd's Raft library 3.6 needs ../../api.go and ../../api_threads.go as they are. This folder makes
// the build try that combination.

package main
