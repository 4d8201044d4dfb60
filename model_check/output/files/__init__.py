"""Writes the files that the user asks for, and replaces none that is theirs.

`kinds` recognizes an earlier output by its contents, and `edits` a saved run that the user has
changed. `writer` is the only code that creates or replaces an output, and `failures` lets a command
go on if it cannot.
`model_check.cli.output_files` connects them to the options of the commands.
"""
