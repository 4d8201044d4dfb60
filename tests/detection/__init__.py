"""How many mechanical mutants of the core the plain ``check`` and ``conform`` find.

The results are in ``held-out.ndjson``.

A hash holds out half of the mutants. The record has the 132 of these whose keys begin with 9, a or
b. All others have been in an earlier sample, so a fresh one needs new operators or new code.

A mutant is harmful if it breaks a property or rule in 300,000 steps of `harm`, or in a known run.
Six suspects (model-labelled) got 60,000 more steps. The rates leave out 32 mutants that raise an
exception, 46 without harm, and 20 that never behaved differently. ``check --mutant`` has its
defaults, and ``conform`` the settings of the harmful run.

Of the 34 other mutants, one is safe, and was reported wrongly. ``conform`` runs with and without
no-ops; in each case, one of the 33 does no harm. With 95 % confidence, the rate is at least 89 %.

To measure again, run ``python -m tests.detection harm --key 9 --key a --key b`` and then ``try``,
both with ``--half held-out`` and a new file. A suspect gets
``harm --key KEY --steps 60000 --share 1 --seed 1``.
"""
