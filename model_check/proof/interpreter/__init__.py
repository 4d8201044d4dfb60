"""A symbolic interpreter for a pure subset of Python. It knows nothing of Raft.

It runs the source text of a function once, on values whose numbers and truth values are terms.
Both sides of a branch are run and their results merged, so one result describes all paths. Tuples,
sets and mappings may have any size. A loop is run once for an arbitrary element, and needs no
annotation. Anything outside the subset is *refused*, with its file, its line, and the condition
under which it is reached.

Terms, and what solvers are told about them:

- `terms` has integers and truth values, and `binders` the terms that range over a collection.
- `evaluation` gives a term its value for concrete inputs. That is the definition of each operator.
- `laws` replaces binders by facts without quantifiers, which `smtlib` writes for solvers. `regions`
  has the law that relates several sums over servers.
- `unrolling` writes binders out for small inputs, to find examples.

Values, and pure operations on them:

- `values` has the values of Python, and `merging` joins two of them. `sequences` has the operations
  on tuples, `comparison` equality and order, and `hashes` the values that may be keys. `classes`
  lists what a class may have, and `generated` knows the methods that need not be read. `concrete`
  turns a value back into Python's.

The interpreter, from the bottom up:

- `machine` has the path condition and the variables; it forks and joins.
- `carried` and `loops` summarize loops and comprehensions.
- `source` finds the syntax tree of a function, and `scopes` binds its names.
- `objects`, `operators`, `library` and `reductions` have instances, operators and built-in
  functions; `mixins` has those that are written in the subset.
- `expressions`, `patterns` and `statements` follow the grammar. `interpreter` is the way in.
"""
