"""Guided random runs: a search that knows no bug.

An exhaustive search is complete within bounds that somebody chose. These runs are long, mix all
features, and go where they have not been:

- Each run draws its own features and rates of events and faults, and leaves some out altogether.
  This is *swarm testing*.
- A step has a *situation* (`model_check.drive.situations`), known before it is taken. Of several
  possible steps, the environment takes the step whose situation is rarest. A run that reaches a new
  situation, or a new pair of them, is kept and extended (`search`).

A `survey` goes on after a violation, and notes its `precursors` and `variants`.
"""
