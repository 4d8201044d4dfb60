"""Measurements of speed and memory on this machine: ``raft-ref bench``.

- `engines`: the same systems on each engine, and on TLC (`tlc`), which also checks our counts;
- `explorations`: whole commands of ``raft-ref check``, beside those of another installation;
- `profile`: where the compiled engine spends its time;
- `on_ray`: one search on threads and on Ray's actors;
- `installations` and `orphans`: run and time this installation, or another one;
- `searches/`: how soon ``raft-ref conform`` finds bugs, with and without an adapter's own runs;
- `libraries`: how long a whole check of a library takes;
- `findings`: how long shortening and locating take, for goroutines and programs;
- `real_bugs/`: how many of the libraries' historical bugs it finds;
- `proofs`: how long ``raft-ref prove`` takes for a user's Raft, and in how much memory;
- `traces`: how fast ``raft-ref trace`` checks the traces that `recordings` generates;
- `wires`: how fast ``raft-ref wire`` is, and in how much memory;
- `histories`: how fast ``raft-ref linearizable`` is;
- `cluster` and `catch_up`: a live cluster; they need the extra ``cluster``, and so have their own
  `cluster_report` and `cluster_text`;
- `against_etcd`: that cluster beside one of `etcd`;
- `report` and `text`: the results as JSON, and for a terminal.
"""
