"""The symbolic engine: explicit in the nodes, symbolic in the links.

On FIFO links, nearly all states differ only in what is in flight. So a state is split in two. Its
*control state* is all that properties see: the local states and the memory of the monitor. The rest
is a vector with the contents of each link. The search stores each control state once, with the set
of all vectors that are reachable with it, as a decision diagram. A step is taken on a whole set at
once. This is the scheme of B. Boigelot and P. Godefroid, "Symbolic Verification of Communication
Protocols with Infinite State Spaces Using QDDs", 1996, for links that are bounded.

**It is exact.** The sets are the least ones that contain the initial state and are closed under all
actions, for three reasons:

1. A local step, its violation and the next control state depend on the control state and the event
   alone. The links only decide whether a delivery is enabled.
2. A step changes each link regardless of the others (`Network.has_independent_links`). So its image
   can be computed link by link, and each of these changes is computed by the network itself.
3. A loss changes one link and nothing else. Each change of a link includes all losses that may
   follow it. So every set is closed under losses, which need no steps of their own.

Hence a complete search counts the same states and transitions as the reference engine, and calls
the node on the same steps. Only distances are lost: depths count the steps that change the control
state, on the way by which that was first found.

**Why not subwords.** In a lossy channel system, a state simulates those whose queues are subwords
of its own (P. A. Abdulla and B. Jonsson, "Verifying Programs with Unreliable Channels", 1996). That
would justify eager sends and dropping dead messages. But `Fifo` is bounded, and only loses the
first message or one that does not fit. With room for two, sending ``c`` turns ``a`` into ``a c``,
which ``a b`` can never become, even if ``b`` is dead. Without loss, a send and a delivery on a full
link do not commute either, as partial-order reduction would need. The tests have a system for each.

Read `links` (one link), `diagrams` (sets of vectors), `control` (the steps of a control state),
`search`, and `runs` (counterexamples).
"""
