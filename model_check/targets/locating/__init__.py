"""Names the functions of a target in which to look for the cause of a finding.

`recording` takes the finding's run and some passing runs and notes the code that they execute.
`slicing` finds the statements that the broken rule is about, which `topics` describes. `ranking`
orders the functions by what sets the finding's run apart: spectrum-based fault localisation.
`stacks` reads the stack of a crash, and `changes` compares the sources with the base's. `places`
chooses what to name, and `locator` combines all this for a stepped Raft. No verdict depends on it.
"""
