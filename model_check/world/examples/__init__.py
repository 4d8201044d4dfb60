"""Makes the example of each finding in a run of the world short, and saves it.

The *world* is the Go program that simulates a user's cluster. Many of its runs may show similar
violations, which form a *group*. The group's *example* is the one run that the user sees.

- `merging`: tells which groups of findings probably have one cause.
- `shorten`: removes items from the schedule of a finding.
- `removals`: chooses the items that `shorten` removes next.
- `attempts`: makes the runs with which `shorten` tests a change.
- `saved`: the file of a run.
- `migration`: opens those of earlier releases.
- `keeping`: shortens the example of each group, and writes its files.
"""
