"""The command lines of earlier releases, which are translated to their present form.

`table` lists the old forms, in the kinds of rows that `forms` defines. The rows rewrite a `line`.
`commands` puts them in front of today's commands, and `plugin` in front of the pytest plugin.
`time_limit` keeps the meaning of ``--max-seconds``, and `moved_schedules` that of old paths.
`reports` and `plot` write what an old command line wrote and its present form does not.
"""
