"""Checks that a cluster makes progress once faults have ended.

A *healing phase* is the fault-free end of a test run, in which the cluster must reach a list of
*goals*, such as an elected leader. Time passes in *periods*, each of which stands for one election
timeout. A cluster that misses a goal has *stalled*. But if an *exemption* applies, a reason why a
correct Raft may be stuck too, the phase is *undecided*.

`healed` chooses the runs that get such a phase, adds `disturbances`, and picks the `cluster` of
servers that run. `disks` ends the faults of disks. `phase` and its `healer` take the steps, and
`timers` chooses its timeouts by the leaders' `contacts`. `goals` has the list, with further goals
for `reads`, membership `changes` and `transfers`. If a goal is still `unmet` at the phase's
`limits`, and none of the `exemptions` applies, `finding` describes the stall by its `symptoms`.
`replay` repeats a run with a stall. In the phases of `lasting/`, one fault stays.

The whole state of a core is visible (``is_white_box``). A library is seen only through its adapter,
so less is demanded of it.
"""
