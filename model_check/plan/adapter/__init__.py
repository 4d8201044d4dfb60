"""The plan's searches on an implementation behind an adapter, for ``raft-ref conform``.

- `subject` makes the implementation a subject of the plan. `declared` derives what to check from
  the adapter's declarations, and `accepted` compares findings with the baseline and the base.
- `searches` runs one search of any kind. `played` plays schedules, `lasting` looks for stalls under
  lasting faults, and `shortcuts` decides how states are restored.
- `setups` says what each search checks, and `results` converts what it finds to the plan's types.
"""
