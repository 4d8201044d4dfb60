"""Tells the violations that a change has caused from those that its *base* has too.

Searches run on the changed build. Each violation that they meet is tried on the base at once, and
the run goes on if it is *old*. `comparison` decides that. `replay` takes a run on the base, and
`nearby` varies its timing if the base does not follow it. `batches` varies its batch sizes.
"""
