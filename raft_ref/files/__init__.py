"""Reads all files that users supply; see ``docs/reference/input-files.md``.

It knows nothing of Raft, and is not part of the core.

- `limits` and `errors`: how large a file may be, and how a problem is reported.
- `finding`: from arguments to files, with directories and rotated logs.
- `sources`: from a file to numbered lines of UTF-8, whatever its encoding and compression.
- `records`: from lines to JSON objects, whatever `loggers` have put around and between them, and
  even if they are `indented`.
- `syntax`: why a text is no JSON.
- `documents`: files that are read whole, as text, JSON or TOML.
- `landlock`: how a process gives up the right to change them. `refusals` reports an attempt.
- `scratch`: a directory for the private files of simulated servers.
- `packages`: which source files belong to installed packages.
- `text`: makes text from these files safe to print.
"""
