"""The commands of ``raft-ref``, one module each: their options, and what they run.

`main` lists the commands. The words of a result are not here: a command that checks something gets
a `model_check.output.answer.Answer` from its subject, and ends with `answers.give_answer`.

To add a command:

1. Write a module here, and list it in `main` and ``help.toml``.
2. Put its output into its package's ``answer.py`` and ``report.py``. List the report in
   ``tests/regenerate/schemas.py``.
3. For a new package, extend ``model_check/README.md``, and both the layers and the independence
   contract in ``pyproject.toml``. ``lint-imports`` asks only for the layers.
"""
