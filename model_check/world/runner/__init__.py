"""Runs Go programs that simulate a Raft cluster under random faults, and record its messages.

Such a program is a student's instrumented Raft (`model_check.lab`), or the harness of a
library that owns its threads (`model_check.world`). Each run is one process, and its
seed decides its faults. Those two packages check the recordings.

Most programs run in *virtual time*: the clock jumps ahead whenever all goroutines sleep.

- `process`: makes one run, and kills it if it hangs.
- `activity`: adds to a line of progress what a long run is doing.
- `wall`: keeps a user's program from changing other files than those of its run.
- `keeper`: starts the runs of the world from one process, so that they share its preparations.
- `series`: makes many runs in parallel, counts them, and gives the reported runs' files a place.
"""
