"""Ways to choose the next moves of a run.

The `environment` draws faults and `requests` by its `rates`, and aims them at the moments after a
server has promised or decided something. With `backlogs`, disks and apply threads pause.
"""
