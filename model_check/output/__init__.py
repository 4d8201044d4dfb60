"""The `Answer` that every check returns, and the forms in which it is given.

A check builds an `Answer` (`answer`). Each form is one function of it: `text` for the terminal,
`junit`, `annotations` for GitHub, and `report` for the part that all JSON reports share.
`model_check.cli.answers.give_answer` calls them as the options ask. `details` saves the uncapped
text and the runs in the cache, and `files/` writes the files that the user names.

`verdicts` lists the verdicts with their statuses. `rows` and `tables` lay text out, and `shell`
quotes commands. `expected_results` builds the answer of a command whose searches each have an
expected result.

This package knows no check, and imports little, so that commands start fast.
"""
