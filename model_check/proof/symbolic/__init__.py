"""Runs ordinary Python on unknown values, path by path. It knows nothing of Raft.

Python itself runs the code, so classes, mutation, aliases and exceptions mean what they always do.
Numbers, flags and lists that depend on unknowns are *stand-ins*. Code that might see a stand-in
without being followed is refused.

- `importing` has each module rewritten, by `rewriting`, `statements`, `expressions`,
  `comprehensions` and `variables`. The new code calls `hooks`, among them those for `patterns` and
  `handlers`.
- `execution` explores the `paths`. `prover` decides which are possible, and `solver` finds
  examples. Both use the `instances` of quantifiers over the terms of `formulas`.
- `errors` refuses each exception that Python itself would not raise.
- `import_orders` notices a use of a set's order at import, and `own_hashes` one of a text's hash.
- `shared_state` notices a change of a global that rewritten code has missed.
- `stand_ins` has the base of all stand-ins, and that of data whose content is not followed. The
  others are in `scalars` with its `arithmetic`, `lists`, `subsets`, `ranges`, `encodings` and
  `iteration`.
- Data that is not followed has one of the `domains`. Its operations are in `unknown_arithmetic`,
  `unknown_comparisons`, `unknown_methods`, `unknown_containers`, `unknown_times` and
  `unknown_calls`, on top of `operands`, `lengths` and `formats`. `showing` runs the user's
  methods, such as ``__repr__``, for a text that is not followed.
- `orders` and `unordered_lists` keep the order of a set unknown.
- `heap` turns live `objects` into immutable `descriptions`, and back by `assembly`. `sameness`
  compares those, `merging` joins them, and `opaques` drops their content. `branches` uses them to
  merge paths, and `loops` with `loop_heads` to summarise a loop of unknown length.
- `calls` decides what a call runs, with `enums` and `refused_calls`. `classes` redirects the calls
  that Python makes itself.
- `reflexivity`, with `own_equality`, refuses an object that might not equal its rebuilt copy.
- `identities` has the operator ``is``, and `keys` finds a key with unknowns in a dict or a set.
- `library` lists the models of Python's library. They are in `built_ins`, `operations`, `texts`,
  `copies`, `loggers` and `methods`; and in `python_models`, `python_iterators`, `python_sorting`,
  `python_objects` and `python_containers`, with their `primitives`.
- `environment` has clocks and random numbers, and `growth` finds numbers that do not stay small.

Plain runs check all that:

- `concrete` makes plain values from an `example`, with real `counterparts` for the models' objects,
  and a `variation` of what is not followed.
- `matching` compares plain values with a description, and `completion` finds the unknowns with
  which a real call lies on a path.
- `coverage` finds code that only plain runs evaluate, and `intermediates` such values.
"""
