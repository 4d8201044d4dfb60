"""The results of the checking commands as text for a terminal.

By default a command prints one screen: it builds a `ShortAnswer` (`answer`), which `layout` fits.
`causes`, `story` and `clauses` explain a counterexample for it. With ``--verbose`` a command prints
everything: a headline, labelled `rows`, `notes`, and whole `runs`.
"""
