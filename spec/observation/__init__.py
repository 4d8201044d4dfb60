"""Observations of one server: its steps (`observed_step`), and a record of earlier ones
(`evidence`). `shared_log` holds the logs of long histories in little memory.

- A step: `events` has its causes, `aspects` a summary by which rules are skipped, and `writes` its
  effect on an asynchronous disk. `answers` and `key_value` have what clients see.
- The evidence: `variables` has the kinds of its fields, `updates` changes it after a step, and
  `monitor_state` holds it for one server. `candidacies` remembers earlier candidacies, `held` the
  AppendEntries that a follower buffers, and `extensions/` what each extension needs.
- Speed: `long_log` and `sequences` for long logs and tuples, `records` for making records, and
  `changed` for copying them.
"""
