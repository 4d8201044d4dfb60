"""An asynchronous disk, on which a write takes effect some steps after it was asked for.

`rules` says what must be durable before a server answers, and `milestones` what a check must reach.
`losable` works out what a crash may undo, and `faults` the state from which a server may restart
after a fault of its disk.
"""
