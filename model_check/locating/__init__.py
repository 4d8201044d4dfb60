"""Names the functions of a target in which to look for the cause of a finding.

`locator` turns the `Evidence` of a run into places in the source, whichever driver has made the
run. `stepped_evidence` gathers it for a stepped Raft, by the runs of `recording`; `core_evidence`
for a Python step function; and `model_check.world.evidence` for a Raft with threads. No verdict
depends on any of this.

The locator combines five sources:

- `slicing` finds the statements that the broken rule is about, which `topics` describes.
- `ranking` orders functions by what sets the run apart: spectrum-based fault localisation.
- `contrast` finds the `branches` that a run with goroutines takes, and passing runs seldom do.
- `model_check.building.stacks` reads the stack of a crash.
- `model_check.building.changes` compares the sources with those of the base.
"""
