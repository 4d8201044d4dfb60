"""Presents the check of a Raft with threads, in the terms of `model_check.recorded.threaded`.

- `findings`: one finding, with the steps that lead to it.
- `text`: the short answer, and the full text.
- `report`: the JSON report.
- `ci`: JUnit XML, and annotations for GitHub.
"""
