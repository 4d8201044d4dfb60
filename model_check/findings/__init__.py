"""Findings: how a violation is identified, how severe it is, and whether it is new.

A *violation* is a broken rule or property, a crash, a *stall* (no progress although all faults have
ended), or a broken *promise* of a library's documentation.

**Identity.** Another seed changes a run's servers, terms and indexes, an edit changes line numbers,
and a new release may reword messages. So the `signature` of a violation has none of these. It has
the violated rule or property, a stable *key* for the way in which it is violated, and `conditions`:
what had happened in the run, such as a restart, and the kind of the violating step. A rule gives
the key in its `spec.rule_forms.Mismatch`; `stall` has the keys for missing progress, and `crashes`
has the keys for failed steps.

**Severity.** `consequence` ranks the consequences that runs can show, such as a lost entry, and
`severity` sorts findings into a few classes. `grouping` joins the violations that have one presumed
bug. `lesser_consequences` and `visibility` recognize runs that show less harm than their property
suggests.

**Baselines.** A baseline is a user's list of the signatures of accepted findings (`baseline_file`).
An entry *covers* each violation with the same rule and key that has at least the entry's
conditions. Entries come from shortened runs, which have only the conditions that the bug needs. So
a second bug that breaks the same rule is reported as soon as it occurs in a run that lacks such a
condition. `baseline_migration` and `replaced_keys` keep the baselines of 0.4.0 working.

Two policies apply a baseline:

- `monitor`, for servers that the checker steps. It compares each step with the baseline, so a run
  goes on after an accepted violation, and no rule is ever turned off.
- `races` and `rates`, for a library that runs on its own threads, whose runs cannot be shortened.

Two things need no file of the user's: `base` is the comparison with an earlier build, and `known`
marks the named bugs of a library's releases.

**Other parts of a result.** A finding may have a `location` in the source, the library's
`settings`, a broken one of its `promises`, or a `lasting_fault`. `availability` has the stalls that
are no findings, and `controls` the runs which show that a check could have failed.
"""
