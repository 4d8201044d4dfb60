"""Checks that a cluster makes progress once faults have ended.

A *healing phase* is the fault-free end of a test run, in which the cluster must reach a list of
goals. `healed` chooses the runs that get such a phase, and `phase` takes its steps. `goals` has the
list, with further goals for `reads` and for membership `changes`. If a goal is still `unmet` at the
phase's `limits`, `finding` describes the stall. `replay` repeats a run with a stall.
"""
