"""Checks a Raft that runs freely in a simulated world: a Go Raft with goroutines, such as
hashicorp/raft, or a Linux program. It is the second driver, beside `model_check.stepped`.

Such a Raft cannot be fed single events. So its *harness*, a Go program, runs a whole cluster under
random faults, on a simulated clock. A *seed* chooses the settings, the faults and the timing of a
run. A *finding* is a violation in one run, which one of three records proves:

- the *wire*, the recording of all messages, whose line numbers serve as the run's clock;
- the *history* of the clients' operations, which must be linearizable;
- the *notes* of the harness, which sees the servers' disks: the violations that it finds itself,
  and the steps of each server. A *symptom* is its name for a violation that it recognises directly.

A finding violates a rule or property of Raft, ``Progress`` (the cluster does not recover),
``Totality`` (a server panics or loops), or a *promise*: a guarantee beyond Raft in the target's
documentation.

The harness also notes *conditions*: events such as a failed write, which help to tell bugs apart.
A finding's ``needs`` are the conditions that its run had met by then. *Unusual* conditions are
rare, and identify races; see `model_check.findings.races`.

- `search`: the entry point, which has `planning` make the runs and `batch` collect them.
- `pools`: the workers that make the runs, on this machine or on a Ray cluster.
- `harness`: the program of a run. `runner/` starts it, and `judges/` checks the records of a user's
  own Raft.
- `kits`: the words in which the user of each kit reads advice.
- `runs`: makes one run, and checks its records. `steps` checks those of single servers by `spec`.
- `sources`: turns each record into findings.
- `tally`: counts the findings of all runs by kind, and compares them with the baseline.
- `against`: compares the findings with those of the base, with the help of `functions`.
- `upgrades`: plans runs that start on the base, and tells whether a finding needs both versions.
- `reduce`: finds a run with fewer non-default settings for each group.
- `examples/`: shortens and saves runs of the world. `replay` repeats one, and says if it still
  fits.
- `evidence`: locates a finding, by the `explained_runs`. `clues` has the calls to blame, `suspects`
  compares the steps, `story_effects` has the statements to look for, and `observations` has the
  waits, errors and files.
- `calm`: makes runs of the world without faults, to test the adapter and the reading of messages.
- `scenes`: the seeds that play scenes. `controls`: runs with damage that the judges must
  notice.
- `accepted_losses`: tests whether the baseline explains a finding that follows a power loss.
"""
