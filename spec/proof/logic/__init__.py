"""First-order logic as plain values: building formulas, writing them as SMT-LIB, evaluating them.

Nothing here knows of Raft, and no solver is imported.

`formulas` is the language, `smtlib` writes it for solvers, and `evaluation` computes a formula's
value. `grounding` removes quantifiers over finite sets.
"""
