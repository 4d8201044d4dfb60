"""Known findings: how a finding is recognized in another run.

A seed changes a run's servers, terms and indexes, and an edit changes line numbers. So the
`signature` of a violation has none of these. It has what is violated, and the `conditions`: what
the run had been through, and what kind of step it took.

A run that cannot be shortened has only the conditions that its cause needs. Its signature *covers*
each violation of the same kind that has these conditions, too. Another cause that breaks the same
rule shows as soon as it occurs in a run that lacks one of them.

A *baseline* is a list of such signatures. The `monitor` applies it to each step,
so a run goes on after a known violation, and no rule is ever turned off.
"""
