"""Checks finished runs of the live cluster, simulated or real: ``raft-ref cluster``.

- `checks`: the checks that are common to all runs;
- `history`: clients' operations, as histories that can be checked for linearizability;
- `simulated`: runs and checks simulations, many at a time;
- `tortured`: checks a torture run;
- `status`: the state of running servers, as a table;
- `answer` and `report`: the results in words, and as JSON.
"""
