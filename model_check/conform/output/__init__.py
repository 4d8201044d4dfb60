"""Presents the outcome of a check. Nothing here runs the target, or changes a verdict.

`text` has the words that the short `answer`, the verbose `details`, the `annotations` for GitHub
and the HTML page share. `report` makes the JSON, and `junit` the XML. `threads` has the words and
the JSON for a Raft that owns its threads.
"""
