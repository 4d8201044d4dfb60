"""The compiled explorer: a breadth-first search over tables of local steps.

It finds what the reference explorer (`model_check.kernel.explore`) finds, with the same figures.
This is its theory of operation.

**Rows.** What a node does depends on its own state and on what arrives. So among millions of global
states there are few distinct local steps. Every value gets a number, and each local step is
computed once, by the node itself. The unit of the search is a *component*: the local state of a
node together with its *outbox*, the messages that it has in flight. A global state is a *row* of
32-bit numbers: one for the component of each node, and one for the memory of the monitor. Its
successors are found by lookups. This combines collapse compression (G. J. Holzmann, "State
Compression in SPIN", 1997) with transition caching (S. Blom, J. van de Pol and M. Weber, "LTSmin:
Distributed and Symbolic Reachability", 2010).

**Tables.** `layout` describes every table and its invariants. There are three layers. The *base
tables* say what local states, messages and outboxes do to each other: here the system itself is
asked. The *derived tables* say what components do, which follows from the base tables. The *kernel
tables* are what the search reads: the derived tables and the answers of the monitor.

**Misses.** Tables are filled on demand. When a compiled function finds no entry, it records a
*miss*: the kind of the entry and its key. The search then discards what it has written for the
current row, defers the row, and goes on. The distinct misses of a batch are filled in while the
next batch is expanded, and the deferred rows join the batch after that. Deriving an entry may in
turn miss entries of the base tables, for which Python code calls the system. Since entries never
change, all rows stored before remain valid.

**Workers.** Each worker is a thread that owns one partition of the states; the hash of a row
determines its owner. Work alternates between two phases. First, each worker expands rows of its own
partition, and writes the successors to its own buffers, one for each owner. Then each worker stores
the rows that all buffers hold for it, unless they are known. All workers wait for each other
between phases. The main thread works beside them: it asks the system during the first phase, and
writes to the kernel tables during the second, when nobody reads them. So no table has a lock.
Compiled functions release Python's global interpreter lock. The figures do not depend on the number
of workers; with eager steps, `batches` sees to that. See `workers` and `threads`;
`model_check.kernel.distributed` has workers on other machines.

**Symmetry.** Of each orbit, only the canonical representative is stored: the least row, compared
number by number; with a large group, the least of those that `labelling` selects. Which state that
is depends on the order in which values were numbered, but it never changes once the row exists. The
size of the orbit is the number of renamings divided by that of the stabilizer, so the figures are
those of the full state space. See `symmetry`.

**Checkpoints.** Rows and tables only grow, so a checkpoint appends to files. See `resuming`.

**Speed.** The kernels mostly wait for memory and for mispredicted branches. Prefetching helps, as
do indexes that are known not to be negative. Compiling `kernels.expand` for exactly three nodes
saves about a tenth of its time, but would double the compiling. Until the kernels are compiled,
Python interprets them, so that a small search need not wait.

**Nothing is approximate.** A row determines its state exactly, and rows are compared in full. A
hash only says where to look. So there is no probability of missing a state, unlike with bitstate
hashing or hash compaction. Only a beam search skips states, and it says so.

To read the code, begin with `layout`. Then follow the search from the outside in: `explorer`
(options, symmetry group), `search` (levels, batches, phases), `kernels` and `rows` (one row and its
successors), `storage`, `insertion` and `packing` (the state store). `tables` owns the tables, and
fills in the misses. `base_columns` has the base tables, from the numbers in `values` and `steps`.
`derived` and `component_steps` compute the derived tables, `derived_images` their renamings, and
`property_tables` the results of properties. `ancestors` and `runs` reconstruct counterexamples.
`compiled` has the decorators, which list their functions in `helpers`. `machine_code` passes those
on to Numba, and `instructions` and `intrinsics` have three processor instructions.
`prepared` has all functions compiled ahead of time,
by the program `compiling`. `hash_tables` and `arrays` have the containers, `buffers` a worker's
scratch arrays, and `growing` enlarges the tables. `position` says how far a search has come. `beam`
expands only some states of a level, `global_properties` checks the properties that need a whole
state, and `first_uses` finds the first state that enables each local step.
"""
