"""Measures how soon random searches find a library's bugs, with and without *simulation*: the
random runs that an adapter takes by itself.

`targets` says which bugs a build has, `trial` times one plan on one seed by the `clock`, and
`comparison` computes the medians and ratios that `text` prints.
"""
