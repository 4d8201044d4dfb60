"""Test vectors: the answers of the core, as files for test suites in any language.

``spec/formats/vectors.md`` explains the format. `suite` makes a suite from the `cases` in runs of
the core, and from the wrong answers of the mutants (`bugs`). `check` compares a written suite with
the core. `paths` has the file that ``raft-ref prove paths`` writes.

`format` and `values` have the files as types, `reading` reads them, and `earlier_suites` checks
those of an earlier release. `taken_steps` splits a run into the steps of single servers. `answer`
and `report` give the result in words, and as JSON.
"""
