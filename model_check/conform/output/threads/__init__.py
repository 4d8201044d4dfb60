"""Presents the check of a Raft with threads, in the terms of `model_check.recorded.threaded`.

- `findings`: one finding, with the steps that lead to it.
- `story`: a finding in a user's own Raft, in the order of time.
- `scope`: the judges that have applied to such a Raft, and what was left out.
- `text`: the short answer, and the full text.
- `report`: the JSON report.
- `ci`: JUnit XML, and annotations for GitHub.
"""
