"""The data that each release has stored, kept in ``releases/``, opens and keeps its meaning.

To record a release:

1. With its Python, run `record_files` and `record_cluster`.
2. Copy into its folder ``stored/`` what no earlier release has: baselines, saved runs, the
   tests of ``--show pytest``, and the projects of ``adapter new``.
3. Add it to ``RELEASES`` in ``model_check/stepped/vectors/earlier_suites.py``, and make it
   ``LAST_RELEASE`` in `test_rolling_upgrade_slow`.
4. Raise the version in ``pyproject.toml``.
"""
