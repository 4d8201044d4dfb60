"""From a broken rule to its consequence: a run of the same servers that violates a property.

The shortest run that breaks a rule rarely does harm. Mostly something must be at stake before the
step, and the right server must be elected after it. The `search` looks for such a run, on any
`model_check.drive.servers.Servers`:

- It pursues `model_check.drive.goals`, such as "S2 is elected" or "this entry is committed", with
  whatever messages the servers send, and with as few of them as the servers are content with.
- It follows `guides`: the run of the finding, and the known runs in which breaking the same rule
  violates a property. A guide is kept as the goals that its actions achieve.
- From there it goes on by `tactics`, which repeat the misbehaviour or raise the stakes, and by
  `attacks`, which try to violate a property at once.
- The `hazards` of a state say how near it is to a violation: for example, how many votes a server
  still needs that lacks a committed entry. The search returns to the states that are nearest.

The `monitor` lets a run go on after a broken rule. `causes` decides which findings belong together.

The search uses up to five servers. It avoids the rules of other causes, so that a harmless fault is
not blamed for another bug. A cause gets 10,000 steps at the depth ``quick``, 30,000 at ``standard``
and 300,000 at ``deep``; liveness rules get a fifth. More than four causes share the steps of four,
and the last 30 % of a tight ``--budget`` is reserved for them.
"""
