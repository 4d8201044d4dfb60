"""Random commands of the store, on few keys, so that they meet values of every kind."""

from raft_ref.cluster.server.operations import OPERATIONS

NAMES = [name for name in OPERATIONS if name != b"RAFT.NOOP"]
WORDS = b"0 1 2 3 -1 -2 -9 9 2.5 -inf 1e3 1e999 nan a b \xff".split()


def random_command(chance, names=NAMES):
    """A command with a valid number of words. Its key is mostly that for its kind."""
    name = chance.choice(names)
    count = chance.choice(OPERATIONS[name].words[:4])
    usual = b"L" if name in (b"RPUSH", b"RPOP") else b"G" if name == b"SET" else name[:1]
    key = usual if chance.random() < 0.95 else chance.choice((b"L", b"S", b"H", b"Z", b"G"))
    return name, key, *chance.choices(WORDS, k=count - 2)
