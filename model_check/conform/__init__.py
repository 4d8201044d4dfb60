"""Checks a target, as ``raft-ref conform`` does, and returns one value: a `CheckOutcome`.

The *target* is the library or project under check. The outcome has the verdict and the *causes*,
one for each presumed bug. Every output is made from it.
"""
