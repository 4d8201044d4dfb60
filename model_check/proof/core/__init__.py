"""The proof that the source of the core obeys the rules, without bounds: ``raft-ref prove core``.

`model_check.proof.interpreter` runs `raft_ref.step` on any configuration, any state with one role,
and any event of one kind. That is a *case*. Its *goals* are all that `spec.proof` assumes of a
step, with the evidence that the proof's own actions give; that a *local invariant* is kept; and
that nothing but `MalformedEvent` is raised.

- `subject` says which code is proved, and `scope` for which features.
- `declarations`, `module_state` and `fresh_import` refuse a core that has more than the proof
  models. `module_state` reads a module through `module_names`, by the lists of `allowed_names`,
  and `watched_import` looks at what its import computes. `effects` shows that each feature does
  something.
- `shapes` makes arbitrary inputs from the core's types, and checks results against them.
- `cases` interprets the step. `views` reads its states, without the core's methods.
- `translation` gives the formulas of `spec.proof` their meaning in such a step, and `evidence`
  takes the actions of the proof.
- `invariant` has the local invariant, `further_rules` the rules without a formula, `clients` the
  promises of outputs, and `goals` all goals of a case.
- With membership changes, `stages` cuts a step into steps of the rules. `configurations` reads the
  members of a log, `contracts` says that the core reads the same ones, and `changes` gives the
  formulas of `spec.proof.extended` their meaning.
- `quorums` reads by which sets the code elects and commits; `intersection` proves that they meet.
- `forwarding` reduces follower reads to reads at the leader. `leases` has the evidence of
  `spec.proof.leases`.
- `disks` reduces the asynchronous disk of `raft_ref.disk` to a synchronous one. `side_cases` lists
  all cases that are no steps.
- `agreement` shows that `raft_ref.figure_2` does what the full core does without features.
- `real_runs` runs the code in a cluster. `cross_check` compares the formulas of each case with
  Python, through `calls`: on each step of those runs, and on an example for each branch. Most
  examples are `real_steps` that are chosen from `random_steps`.
- `queries` asks a solver, `case_proofs` settles one case, and `prove` goes through all to get a
  `result`.

None of the rest is trusted for a proof:

- `refutation` turns a failed goal into a run: `models` finds a concrete state and event, as usual
  as `wishes` can make them; `history` leads a new server there; and `replay` runs the real step
  under the real monitor, with `monitor_methods`. Where that fails, `random_runs` tries small
  clusters of `monitored_servers`, and `backlogs` a disk that stalls.
- `locations` names the lines behind a failed goal, and `wrong_fields` the field that breaks the
  local invariant.
- `paths` lists every path of the cases in `path_questions`, `witnesses` finds inputs that take it,
  and `vectors` writes these as test vectors.
- `answer` and `paths_answer` give the results in words, with the `source_lines` that they quote,
  and `report` as JSON. `scripts` writes a counterexample as Python.
"""
