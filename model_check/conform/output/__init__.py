"""Presents the outcome of a check. Nothing here runs the target, or changes a verdict.

Each kind of Raft supplies a small view of its outcome; see `views`. From that view,
`text` makes the words that the short `answer`, the verbose `details`, the `annotations` for GitHub,
the `junit` XML and the HTML page share. `report` and `threaded_report` make the JSON.
"""
