"""Progress after faults end.

Some runs (`healed`) end with a healing `phase`, in which the cluster must reach its `goals`. If it
does not within its `patience`, the `finding` is a `model_check.findings.stall.Stall`, which has its
own `replay`.
"""
