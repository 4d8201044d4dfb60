"""Names the functions of a Raft library in which to look for the cause of a finding.

`recording` takes the finding's run and some passing runs with the build's probes turned on.
`ranking` orders the functions by what sets the former apart: spectrum-based fault localisation.
`stacks` reads the stack of a crash, and `changes` compares the sources with those of another
build. `locator` combines these into the result, a `location`. No verdict depends on any of it.
"""
