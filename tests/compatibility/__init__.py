"""The names, defaults, examples and files of each release, recorded in ``releases/``, still work.

To keep an old form, declare it:

- a moved module or a renamed name: ``compat/modules.py`` of its package;
- a signature or an attribute: a decorator of ``raft_ref/compat/changes.py``, at the definition;
  for `model_check`, in the table of ``model_check/compat/signatures.py``;
- an option: ``model_check/compat/command_lines/table.py``;
- a field of a report: ``model_check/compat/files/report_fields.py``;
- the storage of the cluster: ``raft_ref/compat/storage.py``.

To record a release:

1. With its Python, run `surface`, `record_files` and `record_cluster`.
2. Copy into its folder what no earlier release has: the commands and Python snippets of its pages,
   the tests that ``--show pytest`` writes, and a baseline, a saved run and the projects of
   ``adapter new``. ``tests/slow/compatibility`` builds and checks the projects.
3. Add it to ``RELEASES`` in ``model_check/compat/files/vectors.py``, and to
   ``docs/reference/compatibility.md``.
4. Raise the version in ``pyproject.toml``.
"""
