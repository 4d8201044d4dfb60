"""Says how to install the optional packages that a command lacks."""


def how_to_add(extra: str) -> str:
    """The command that adds an extra. It does not name raft-ref, which on PyPI is not ours."""
    return f"in your clone, pip install '.[{extra}]'; for pipx or uv, see docs/how-to/install.md"
