"""How many mechanical mutants of the core the plain ``check`` and ``conform`` find.

The results are in ``held-out.ndjson``, and the rates in docs/reference/ladder.md.

A hash holds out half of the mutants. The record has the 141 of these whose keys begin with c, d, e
or f. Those with 9, a or b have never been tried, so they can be the next sample.

A mutant is harmful if it breaks a property or rule in 300,000 steps of `harm`, or in a known run.
Six suspects (model-labelled) got 60,000 more steps. The rates leave out 28 mutants that raise an
exception, 44 without harm, and 13 that never behaved differently. ``check --mutant`` has its
defaults, and ``conform`` the settings of the harmful run.

To measure again, run ``python -m tests.detection harm --key c --key d --key e --key f`` and then
``try``, both with ``--half held-out`` and a new file. A suspect gets
``harm --key KEY --steps 60000 --share 1 --seed 1``.
"""
