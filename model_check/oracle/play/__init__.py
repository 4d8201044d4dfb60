"""Playing single runs on an implementation, where an exhaustive exploration is too large.

In reading order: `plan` says which runs of the core to play (`generators` has the random ones),
`translation` turns each of their actions into actions of the implementation (`similarity` selects
the message to deliver, `catch_up` delivers a snapshot, `goals` steers a known run), `live_run`
takes these and checks every step, `player` plays one run after the other, and `campaign` plays a
whole plan, in parallel, and shortens and confirms what it finds.
A `survey` goes on after a finding.
"""
