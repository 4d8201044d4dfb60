"""Known answers: what searches do for a fixed seed and small bounds.

No specification says which run a heuristic takes next, and yet the recorded detection rates and
measurements depend on it. These tests notice that it has changed. They do not say that it is
right; the tests of properties do that.

After a deliberate change, record the answers again, and read the difference:

    python -m tests.regenerate known-answers
"""
