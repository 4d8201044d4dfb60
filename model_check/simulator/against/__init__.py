"""Tells the violations that a change has caused from those that the base has too.

The *base* is the build before the change, and a violation that it shows too is *old*. Searches run
on the changed build. Each violation that they meet is tried on the base at once, and the run goes
on if it is old. `comparison` decides that. `replay` takes a run on the base, and `inputs` one
server's part of it. If neither shows the violation, `similar` tries other runs: with other timing
(`nearby`), other batch sizes (`batches`, `batch_crashes`) or fewer moves (`last_step`).

`build` is the interface by which both builds are started.
"""
