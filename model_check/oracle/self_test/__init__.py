"""The self-test of an adapter: whether it can be relied on, whatever its Raft does.

In reading order: `recording` takes a few runs, `checks` repeats them in several ways and compares
the replies, and `visibility` computes which known bugs the adapter's reports could show.
`simulation` tries the request of that name.
"""
