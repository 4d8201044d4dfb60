"""Measures how many of the Raft libraries' real, historical bugs ``raft-ref conform`` finds.

`corpus` reads the bugs, and puts one into the sources of a release. `measure` checks the result.
`project` lets a user's adapter take the place of the shipped adapter. `text` has the tables of the
results.
"""
