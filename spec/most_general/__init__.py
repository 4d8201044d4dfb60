"""The most general server may do whatever the rules allow (`server`), within a small `scope`, and
send every message that they allow (`messages`). Exploring it shows whether the rules suffice, and
which of them are needed (`model_check.rules.necessity`).

`events` has its timeouts and requests, `logs` the logs among which it chooses, and `reads` its
reads and leases. For speed, `dead_messages` finds the messages without effect, and `copies` copies
states.
"""
