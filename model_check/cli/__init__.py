"""The commands of ``raft-ref``, one module each: their options, and what they run and show.

`main` lists the commands, and `exit_codes` has the code of each verdict. The text of a result is
not here, but with its subject or in `model_check.present`.

To add a command:

1. Write a module here, and list it in `main` and ``help.toml``.
2. Put its output into its package's ``text.py`` and ``report.py``, or into `model_check.present`.
   List the report in ``tests/regenerate/schemas.py``.
3. For a new package, extend ``model_check/README.md``, and both the layers and the independence
   contract in ``pyproject.toml``. ``lint-imports`` asks only for the layers.
"""
