"""Names the functions of a target in which to look for the cause of a finding.

`recording` takes the finding's run and some passing runs and notes the code that they execute.
`ranking` orders the functions by what sets the finding's run apart: spectrum-based fault
localisation. `stacks` reads the stack of a crash, and `changes` compares the sources with those of
the base. `places` chooses what to name, also for Rafts with threads, and `locator` combines all
this for a stepped Raft. No verdict depends on any of it.
"""
