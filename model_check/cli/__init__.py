"""The commands of ``raft-ref``, one module each: their options, and what they run.

`main` lists the commands. The words of a result are not here: a command that checks something gets
a `model_check.output.answer.Answer` from its subject, and ends with `answers.give_answer`.

A module has the name of its command, such as `check` or `conform_play`, or of one option:
`against`, `baseline`, `github` and `verbose`. The others serve several commands:

- `command`, `subcommands` and `help` have the click classes and the help, and `options` the shared
  options. `plan` and `conform_shared` have those of ``check`` and ``conform``.
- `answers`, `sinks`, `saving`, `output` and `output_files` write results, and `exit_codes` ends a
  command.
- `progress` and `status_line` show what a command is doing.
- `series` runs searches one after the other, and `spreading` runs them on Ray.
- `saved_runs` reads a saved run.

To add a command:

1. Write a module here, and list it in `main` and ``help.toml``.
2. Put its output into its package's ``answer.py`` and ``report.py``. List the report in
   ``tests/regenerate/schemas.py``.
3. For a new package, extend ``model_check/README.md``, and both the layers and the independence
   contract in ``pyproject.toml``. ``lint-imports`` asks only for the layers.
"""
