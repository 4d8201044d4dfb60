"""Guided random runs: a search that knows no bug, for a core and for an adapter alike.

An exhaustive search is complete within bounds that somebody chose. These runs are long, mix all
features, and go where they have not been:

- Each run draws its own features (`core`) and rates of events and faults (`rates`), and leaves some
  out altogether. This is *swarm testing*.
- The `environment` aims faults at the moments after a server has promised or decided something.
- A step has a *situation* (`model_check.oracle.situations`), known before it is taken. Of several
  possible steps, the environment takes the one whose situation is rarest. A run that reaches a new
  situation, or a new pair of them, is kept and extended (`search`).

A `run` is taken on `servers`: those of a `core`, or those behind an `adapter`. The `judge` checks
each step against all properties and rules. A run with a violation is shortened (`shortening`), and
then replayed by code that shares nothing with this package. A `survey` goes on after a violation,
and notes its `precursors` and `variants`.

Some runs (`healed`) end with a `healing` phase, in which the cluster must reach its `goals`. If it
does not, the finding is a `model_check.oracle.stall.Stall`, which has its own `replay`.
"""
