"""Makes the example of each finding in a run of the world short, and saves it.

- `merging`: joins the groups of findings that probably have one cause.
- `shorten`: removes items from the schedule of a finding.
- `saved`: the file of a run.
- `keeping`: shortens the example of each group, and writes its files.
"""
