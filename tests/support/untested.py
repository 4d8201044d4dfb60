"""Options that let a check pass although it is too small to test the main properties."""

UNTESTED = "--allow-untested=ElectionSafety,LogMatching,LeaderCompleteness"
UNTESTED_HISTORY = "--allow-untested=lost-write,stale-read"
UNREPORTED = "--allow-untested=answers,applying"
"""For an adapter that shows neither answers to clients nor what is applied."""
REPORTS = frozenset({"answers", "applying"})
"""The same, as `AdapterSetup.allow_untested`."""
