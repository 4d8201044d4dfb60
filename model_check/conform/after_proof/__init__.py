"""Turns a failed proof of a Python adapter into a run of a real cluster, with the faulty lines.

A *goal* is a rule of Raft that the proof tries to show for every step. The solver's example of a
failed goal may be a state that no run reaches, so only a run shows a bug.

`runs` is the entry point. It gathers the `constants` that the code treats specially, derives `aims`
from them and from the examples, and gives those to `model_check.simulator.aimed`. A violation is
shortened and confirmed as in any other check. The servers of `leaping` reach large sizes quickly.

`lines` then ranks the places to look at, by the scores of single `statements` and by `experiments`,
which try small `changes` of the code on recorded `histories`. `hosts` has the parts that run in the
adapter's process.
"""
