"""The tests of the prover, which ``.ci/slow prover`` runs.

- The interpreter's formulas agree with real Python on 1.1 million random steps, and on 10,000 more
  with disks. These steps never reach three statements of the membership code.
- Of 78 automatic edits of the core for which a search once reported a broken safety rule, 69 are
  `violated` and one is `unknown`. Eight are `proved`, and `test_mechanical` says why they are safe.
  Edits of leases and follower reads are left out.
- A language model wrote the edits with which the prover was developed (``edits.toml`` and
  `test_changes`). None of the 51 unsafe edits is `proved`. Three of the 22 harmless edits are
  refused.

The known corners of Python are in ``tests/proof/interpreter/samples.py`` and
``tests/proof/own_modules.toml``.
"""
