"""Reads the logs and saved runs that users supply; see ``docs/how-to/check-a-recorded-run.md``.

It knows nothing of Raft. The limits on size, `InputError`, and the reader of settings files are in
`raft_ref.support`, since `spec` and the live cluster need them too.

- `finding`: from arguments to files, with directories and rotated logs.
- `sources`: from a file, which may be compressed, to numbered lines.
- `records`: from lines to JSON objects, among the lines and fields that `loggers` add.
- `signs`: whether a line without a record may be meant as one.
- `pretty`: whether several such lines together may be one.
- `documents`: files that are read whole, such as schedules and reports.
- `syntax`: why a text is no JSON.
"""
