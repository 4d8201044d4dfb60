"""The reductions of ``conform explore --reduce``, for servers whose code is unknown.

The core declares which of its states and messages are interchangeable. An adapter declares nothing,
and its fingerprints and payloads are opaque. So each reduction here is a *guess*, which is verified
on the adapter's own steps. If a step refutes a guess, the search begins again without it.

- `messages` guesses which messages in flight can be dropped.
- `symmetry` renames states and messages, by repeating their histories under other names.
- `merging` guesses which states of a server behave alike, and verifies that.
- `node` offers all three to an engine, which verifies the first two.
- `search` runs the engine until no guess is refuted.

Verifying a guess learns the steps that it saves the search. So after a complete search, the table
still has every step that a server can take within the bounds, and the rules are checked on all.
"""
