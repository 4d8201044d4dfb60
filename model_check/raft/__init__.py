"""Raft as a closed system for the kernel.

- `bounds` and `scripts`: what the environment may do; `counts`: how often; `feature_bounds`: the
  bounds of each extension; `age`: a start at a high term and index;
- `custom_events` and `disk_faults`: the calls and faults that only some libraries have;
- `system`, `disk`, `monitored`, `most_general`: the kinds of servers, as systems to explore;
- `setup`: what a check is about; `check`: one check from start to end; `vacuity`: what it could not
  have found, and the bounds that could;
- `mutants/`: the catalogue of planted bugs; `own_core`: a user's code in place of the core's;
- `crash`: the states from which that code restarts; `own_code`: its modules and classes;
- `variants`: what it declares, such as timers and properties of its own;
  `additions`, `own_messages`, `own_properties`, `own_json` and `stored_entries`: how the checker
  handles these;
- `checked_step`: the check of a user's results; `tracing`: the lines that a step runs;
- `mutant_run`: the check of one mutant; `runs/`: the stored run to each bug;
- `named_core`, `identity` and `json_actions`: the code and the actions of a saved run or search;
- `fallbacks`: the safe deviations from the rules that a check allows by itself;
- `situations`: classes of steps, for coverage; `cover`: runs that together take every step;
- `strategies/`: Hypothesis strategies for the core's types.
"""
