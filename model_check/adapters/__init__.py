"""Code that runs inside the program under test, and connects its Raft to the checker.

An adapter is a small program that links a Raft, and lets the checker feed its servers one event at
a time. Most files here are in Go, Rust or Java.

- `libraries` has the finished adapters for public Raft libraries.
- `kits` has the network, disk and clock that a user's adapter in Go or Rust builds on.
- `skeletons` has a small Raft with its adapter in each language, from which users start.

`model_check.targets` builds this code, and `model_check.stepped` talks to it.
"""
