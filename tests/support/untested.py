"""Options that let a check pass although it is too small to test the main properties."""

UNTESTED = "--allow-untested=ElectionSafety,LogMatching,LeaderCompleteness"
UNTESTED_HISTORY = "--allow-untested=lost-write,stale-read"
