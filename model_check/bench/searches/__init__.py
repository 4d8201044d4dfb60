"""Measures how soon random searches find a library's bugs, with and without *simulation*: the
random runs that an adapter takes by itself.

For each build and seed, the random searches of both ``deep`` plans run in order, until all bugs are
found or the time is up. No stored run is played. A miss counts as the time limit, so a lower limit
gives lower ratios, and a bug that neither plan finds has the ratio 1. If the adapter fails, that
seed of that build counts for neither plan.

Times include Python and the adapter. They leave out builds, the self-test, shortening and the
comparison with the release. The rate "in the adapter" divides the simulated steps, repeated ones
included, by the adapter's own time in the searches that simulate.

`targets` says which bugs a build has, `trial` times one plan on one seed by the `clock`, and
`comparison` computes the medians and ratios that `text` prints.
"""
