"""The present id of each mutant that stored reports and suites of vectors name by a former one."""

RENAMED_MUTANTS = {
    "candidate-takes-its-votes-along": "candidate-keeps-votes-in-new-term",
    "leader-gives-in-to-rejection": "leader-truncates-on-rejection",
    "leader-takes-its-office-along": "leader-keeps-role-in-new-term",
}
