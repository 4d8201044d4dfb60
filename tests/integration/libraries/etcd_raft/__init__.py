ATOMIC_SNAPSHOTS = ("snapshot_last", "false"), ("split_snapshot_write", "false")
"""The application's duty that no small edit of the library can fully take over."""
ATOMIC_SNAPSHOT_FLAGS = tuple(f"--option={name}={value}" for name, value in ATOMIC_SNAPSHOTS)
