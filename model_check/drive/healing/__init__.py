"""Progress after faults end.

Some runs (`healed`) end with a healing `phase`, in which the cluster must reach its `goals`. If it
does not, the finding is a `model_check.drive.stall.Stall`, which has its own `replay`.
"""
