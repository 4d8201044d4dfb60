"""Measures how many of the Raft libraries' real, historical bugs ``raft-ref conform`` finds.

`corpus` reads the bugs, and puts one into the sources of a release. `measure` checks the result.
`project` lets a user's adapter take the place of the shipped adapter.

A second blind sample of hashicorp/raft was drawn in the same order as the first, and is not in the
corpus. Release 0.6.0 found 09d87a3, 53dd8db, 6124bf6, d6d1d58 and, by a side effect, a88bfa8. It
missed 538e56c, f2fdbd6 and e8ce96e.

In the published rate of the guide's example adapters, the missed grave bugs are 06b9fc9, 4ed2e18,
0798177, 16e0629, 6315e22, 63903dd, 2a3d7b6 and 40157d8. A side effect found 37ad3a1 and c7c230f.
"""
