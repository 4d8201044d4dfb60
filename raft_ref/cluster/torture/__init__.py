"""Runs a live cluster on this machine, and injects faults into it.

======================  ==========================================================================
`plan`                  which fault happens when: drawn from a seed before the run begins
`network`               proxies between the servers that lose, repeat, delay and reorder frames
`clients`               send commands to any server, and record the replies
`nemesis`               injects the planned faults into processes and proxies, and repairs them
`power`                 a disk that loses whatever was not synced, by strace
`replacement`           an operator who replaces servers meanwhile
`remains`               reads the servers' directories afterwards
`fault_counts`          counts the faults
`run`                   a whole run
======================  ==========================================================================

The same seed gives the same plan. It does not give the same run: processes, disks and sockets are
real. The outcome is checked elsewhere (``model_check.cluster``).
"""
