package scheduler

import "time"

// StepWallClock moves the time of day forwards or back. Timers and the monotonic clock ignore that.
func StepWallClock(step time.Duration) { *wallOffset += int64(step) }
