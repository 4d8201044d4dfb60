"""Test vectors: the answers of the core, as files for test suites in any language.

The format is explained in ``spec/formats/vectors.md``. `suite` makes a suite, out of the `cases` of
runs of the core and the wrong answers of known `bugs`. `check` compares a written suite with the
core. `paths` has the file that ``raft-ref prove paths`` writes.
"""
