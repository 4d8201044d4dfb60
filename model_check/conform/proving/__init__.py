"""``raft-ref prove -- python adapter.py``: proves a user's Raft, or finds a run to its bug.

`model_check.proof.adapter` proves one size of cluster, in the process that it is called in. This
package gives it such processes, and joins their results with the searches of ``conform``:

- `check` directs the work, and returns the `outcome`.
- `controls` shows that the adapter lets a bug be seen.
- `launch` finds out how Python runs the adapter. `pool` starts a `worker` in the same way for each
  size, and `messages` has what they exchange.
- `answer` and `report` give the outcome in words, and as JSON. `obstacles` has the words for what
  has kept a size from being proved. `variant_answer` adds those on a variant of the core.
"""
