module harness

// Not the latest Go: a run that was saved with Go 1.26 replays only with that release.
go 1.26.0

// The oldest tested release, since a build only raises the versions of its dependencies.
require (
	github.com/hashicorp/go-hclog v1.6.2
	github.com/hashicorp/raft v1.7.3
)
