"""The core behind an adapter, as a process that may start in the directory of any project."""

from pkgutil import resolve_name

from raft_ref.entry import find_ours_first

if __name__ == "__main__":
    find_ours_first()
    resolve_name("model_check.stepped.protocol.core:main")()
