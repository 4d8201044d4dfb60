"""How many mechanical mutants of the core the plain ``check`` and ``conform`` find.

The results are in ``held-out.ndjson``, and the rates in docs/reference/ladder.md.

A hash holds out half of the 1,100 mutants; the record has the first 300 of these. A mutant is
harmful if it breaks a property or rule in 300,000 steps of `harm`, or in a known run. Ten suspects
(model-labelled) got 60,000 more steps. The rates leave out 59 mutants that raise an exception, 97
without harm, and 29 that never behaved differently. ``check --mutant`` has its defaults, and
``conform`` the settings of the harmful run.

To measure again, run ``python -m tests.detection harm --sample 300`` and then ``try``, both with
``--half held-out`` and a new file. A suspect gets
``harm --key KEY --steps 60000 --share 1 --seed 1``.
"""
