"""Runs that are stored, because finding them takes minutes: the run to the violation of each
mutant, the run without each rule that is needed, and the run of the core with a fix.

Only actions are stored (`stored`). They are replayed whenever a run is shown (`replays`), so no
page shows a step that the code does not take.

``python -m tests.regenerate kept-runs ID...`` searches for some again. The slow tests of mutants
and rules compare what their searches find with what is stored.
"""
