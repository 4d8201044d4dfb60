"""One question and one plan of work: is this Raft wrong, and what does it mean if nothing is found?

No single search finds most bugs. A *ladder* is a fixed list of searches (`plan`), its `rungs`:
guided random `runs`, which know no particular bug (`guided`), and small exhaustive searches
(`explorations`, `membership`, `features`). They are spread over workers (`run_plan`), and run on a
`subject`: a core (`core`), or the implementation behind an adapter (`foreign`).

The `verdict` is positive only if the whole plan was done, and all that the subject declares had an
effect. The clock can only make it inconclusive.

Findings are grouped by their cause (`costs`), and `searches` look for the consequences of each.
`variants` adds further causes that break the same rule, and `baseline` makes entries of findings.

The *detection power* of a run is the number of known bugs that it would have found (`detection`).
It is measured on the mutants of the catalogue (`measure`).

The result is shown as JSON (`report`), for a terminal (`text`), or as JUnit XML (`junit`).

A new rung goes into `explorations` or `runs`, and into `plan`. ``raft-ref mutants detection``
measures it; first delete its old lines.
"""
