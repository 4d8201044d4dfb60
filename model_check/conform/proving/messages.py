"""The request that a worker of the proof gets, and the result that it writes. Both are JSON files.

A worker runs in the user's Python, so this module imports only the standard library.
"""

from dataclasses import dataclass

from model_check.proof.adapter.result import CodeLine, SizeProof


@dataclass(frozen=True, kw_only=True)
class WorkerRequest:
    """One size of cluster to prove."""

    arguments: list[str]
    """Those of Python for the adapter, such as ``["adapter.py"]``."""
    path: list[str]
    """The value of `sys.path`."""
    servers: int
    options: dict[str, str]
    constants: list[dict[str, str]]
    """See `PythonLaunch.constants`."""
    step_seconds: float
    """How long one call of the user's code may take."""
    result_file: str
    survey_file: str
    """The file that the worker makes once it has found no code to refuse at first sight. It then
    waits for the end of its standard input."""


@dataclass(frozen=True, kw_only=True)
class WorkerFailure:
    """The end of a worker before its proof. That says nothing about the Raft."""

    reason: str
    """Such as ``the prover was killed by SIGSEGV``."""
    remedy: str
    stack: tuple[CodeLine, ...] = ()
    """The running calls of the user's code, the outermost first."""
    output: str = ""
    """The whole traceback, or the last that the process has printed."""
    is_overdue: bool = False
    """Whether it was ended as hung, although a faster machine might have finished it."""


@dataclass(frozen=True, kw_only=True)
class WorkerResult:
    """The result of a worker, which has exactly one of these fields."""

    proof: SizeProof | None = None
    failure: WorkerFailure | None = None
    unprovable: str = ""
    """The reason why the adapter cannot be proved at all, with the remedy."""
