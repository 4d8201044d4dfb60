// Package early imports nothing of the kit, and Go would initialise it first.
package early

import (
	"math/rand"
	"os"
	"time"
)

// Seen is what the package's initialisation has seen.
var Seen []any

func init() {
	host, _ := os.Hostname()
	done := make(chan bool)
	time.AfterFunc(time.Millisecond, func() { close(done) })
	<-done
	Seen = []any{host, rand.Int()}
}
