"""Finds the consequences of a bug: from a broken rule to a run that violates a safety property.

The shortest run that breaks a rule rarely violates a property: mostly an entry must be committed
before the faulty step, and the right server must be elected after it. `search` looks for such a run
on the same servers:

- It works with goals (`model_check.simulator.goals`), such as "S2 is elected" or "this entry is
  committed". It reaches them with as few as possible of the messages that the servers send.
- It first follows `guides`: the run that broke the rule, and recorded runs in which breaking the
  same rule violates a property.
- It continues with random strategies. Some set up a state or trigger the bug again
  (`strategies`), and others try to violate a property at once
  (`violation_strategies`).
- It returns to the states that are closest to a violation, such as a state in which a server that
  lacks a committed entry could win an election (`risk`).

`monitor` checks a run that continues after a broken rule. `dependence` tests which broken rules a
run's violation needs, by repeating it with each repaired (`repaired_run`, `corrections`), unless
the run itself clears it (`induced`, `stall_suspects`). `causes` and `cause_names` decide which
findings have the same cause. `stale_members` is a directed attempt to split a cluster whose servers
count the wrong members.

The search uses up to five servers. It avoids the rules of other causes, so that a harmless fault is
not blamed for another bug. A cause gets 10,000 steps at the depth ``quick``, 30,000 at ``standard``
and 300,000 at ``deep``; liveness rules get a fifth. More than four causes share the steps of four,
and the last 30 % of a tight ``--budget`` is reserved for them.
"""
