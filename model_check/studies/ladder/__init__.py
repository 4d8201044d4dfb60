"""One question and one budget: is this Raft wrong, and what does it mean if nothing is found?

No single choice of bounds finds most bugs: one needs five servers, another three terms, and all of
that together is far too large. A *ladder* is a list of small searches, its *rungs*, each made for
one kind of bug (`rungs`, `membership`). They are run in turn until the budget is used up (`climb`),
on a core (`core`) or on the implementation behind an adapter (`foreign`).

The *detection power* of a run is the number of known bugs that its completed rungs find
(`detection`). It is measured on the mutants of the catalogue, and so is the order of the rungs
(`measure`).
"""
