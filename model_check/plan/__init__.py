"""The default check of ``raft-ref check`` and ``raft-ref conform``: a fixed plan of many searches.

No single search finds most bugs.
The system under test is the *subject* (`subject`): a Python step function (`core`), or an external
implementation that is driven through an adapter (`foreign`, `foreign_searches`).

- The plan. `searches` defines a search, and `plan` selects and orders the searches. `runs` and
  `large` list the searches that take random or scripted runs; `explorations`, `membership` and
  `features` list small exhaustive searches.
- Running it. `execution` spreads the searches over workers, and `guided` runs one random search.
  `results` has what a search returns, and `garbage` frees memory between searches.
- The `verdict` is positive only if the whole plan was done, and every feature that the subject
  declares had an effect. Running out of time can only make it inconclusive.
- Findings. `grouping` sorts them by presumed bug, and `costs` looks for the worst consequence of
  each bug (`searches`). `variants` adds further bugs that break the same rule, and `baseline` turns
  findings into entries for the user's list of known bugs. `tasks` gives such work to workers.
- The strength of a pass. `detection` says how many known bugs the completed searches would have
  found, as measured on mutants of the reference Raft (`measure`).
- Output: JSON (`report`), terminal text (`text`) or JUnit XML (`junit`).

To add a search, put it into `explorations` or `runs`, and into `plan`. ``raft-ref mutants
detection`` measures it; for a changed search, first delete its lines in the ``.ndjson`` files here.
"""
