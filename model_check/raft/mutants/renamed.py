"""Maps the former ids of mutants, the Rafts with planted bugs, to their present ids.

Users' saved reports and suites of test vectors name a mutant by its id, and must still open after
it was renamed.
"""

RENAMED_MUTANTS = {
    "candidate-takes-its-votes-along": "candidate-keeps-votes-in-new-term",
    "leader-gives-in-to-rejection": "leader-truncates-on-rejection",
    "leader-takes-its-office-along": "leader-keeps-role-in-new-term",
}
