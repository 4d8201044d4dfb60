"""Puts the result of a plan into words, for ``raft-ref check`` and ``raft-ref conform``.

Both commands share three modules: `words` has the headline, the caveats and the advice, `figures`
the rows on the work, and `notes` the warnings. From them, `core` makes the `Answer` of ``check``,
and `model_check.conform.answer.stepped.plan` the summary for that of ``conform``.
"""
