"""Loads the histories of client operations that ``raft-ref linearizable`` is given.

`find_runs` recognises the format of each file by its beginning, and groups the files by the test
run that they record. A path may also be a directory of Jepsen's store. `read_history` then reads
the operations of one run: by `native` for raft-ref's own format, and by `jepsen` for the others.
`judging` checks the result.
"""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import chain
from pathlib import Path
from typing import NamedTuple

from model_check.inputs.finding import files_in, logs_of
from model_check.inputs.records import FRAGMENT
from model_check.linearizability.clocks import HistoryClock
from model_check.linearizability.directories import histories_in
from model_check.linearizability.format import AnyOperationLine
from model_check.linearizability.history_file import HistoryFile
from model_check.linearizability.jepsen import events
from model_check.linearizability.jepsen.calls import JepsenCall, merged, paired
from model_check.linearizability.jepsen.edn_values import as_text
from model_check.linearizability.jepsen.keys import (
    as_pairs,
    has_independent_keys,
    has_keys_of_one_kind,
    has_named_locks,
    unread_key,
    with_nested_swaps,
)
from model_check.linearizability.jepsen.lost_answers import require_no_lost_answer
from model_check.linearizability.jepsen.operations import operations_of
from model_check.linearizability.jepsen.workload import Workload, workload_of
from model_check.linearizability.native import PAGE, read_lines
from model_check.linearizability.values import unified
from raft_ref.support.errors import InputError


class LoadedHistory(NamedTuple):
    """A history, and how it was read."""

    files: Sequence[HistoryFile]
    parts: Sequence[Sequence[AnyOperationLine]]
    """The operations of each file in the format of raft-ref. Jepsen's files make one part."""
    failed: int = 0
    """The number of operations that are known not to have happened."""
    remarks: int = 0
    """The number of events of the nemesis, and of others that belong to no operation."""
    is_independent: bool = False
    """Whether the values were pairs of a key and a value."""

    calls: Sequence[JepsenCall] = ()
    with_keys: Sequence[AnyOperationLine] = ()
    """The operations if the values hold keys, where the history leaves that open."""
    unread_key: events.JepsenEvent | None = None
    """A read whose argument was ignored, although it may be a key."""
    failures: Sequence[events.JepsenEvent] = ()
    """The invocations of the operations that ``failed``, in a history of Jepsen."""
    workload: Workload | None = None
    """The workload of Maelstrom that has made it."""

    @property
    def is_jepsens(self) -> bool:
        """Whether it has Jepsen's events."""
        return self.files[0].format != "raft-ref"

    def place_of(self, time: float) -> str | None:
        """The file and line of Jepsen's ``:ok`` at this time."""
        answers = (call.ok for call in self.calls if call.ok and call.responded == time)
        return next((f"{ok.source.name}, line {ok.line}" for ok in answers), None)

    def line_numbers(self) -> dict[float, int]:
        """The line of each time, if the history is one file with one of Jepsen's events a line."""
        lines: dict[float, int] = {}
        for call in self.calls:
            lines[call.invoked] = call.invocation.line
            if call.ok and call.responded is not None:
                lines[call.responded] = call.ok.line
        return lines if len(self.files) == 1 and len({*lines.values()}) == len(lines) else {}

    def open_answers(self) -> Iterator[tuple[int, events.JepsenEvent]]:
        """Each ``:ok`` whose value may be cut off, after its time: a file ends with it, without a
        line end, and it is the beginning of another value."""
        ends = {(it, it.count) for it in self.files if it.format == "columns" and it.is_open_ended}
        for call in self.calls if ends else ():
            ok = call.ok
            time = call.responded
            if ok and time is not None and (ok.source, ok.line) in ends:
                text = as_text(ok.value).strip("\"'")
                written = {getattr(line, "value", None) for line in self.lines()} | {None, "false"}
                known = (as_text(each).strip("\"'") for each in written)
                is_last = ok.source.recent_line(ok.line).endswith(text.encode(errors="replace"))
                if is_last and any(each != text and each.startswith(text) for each in known):
                    yield time, ok

    def lines(self) -> Sequence[AnyOperationLine]:
        """All operations."""
        return self.parts[0] if len(self.parts) == 1 else list(chain(*self.parts))


def find_runs(paths: Sequence[Path], merge: bool | None = None) -> list[list[HistoryFile]]:
    """The files of each run. With ``merge`` there is one run, and without it one for each log.

    By default, each log of Jepsen's is a run, and all files in the format of raft-ref are one.

    Raises:
        InputError: if a file is given twice or is no text, or such files cannot be merged.
        OSError: if a file cannot be read.
    """
    found = [file for path in paths for file in histories_in(path)]
    logs = [[_recognised(each) for each in log] for log in logs_of(files_in(found))]
    if merge:
        return [list(chain(*logs))]
    runs: list[list[HistoryFile]] = []
    ours: list[HistoryFile] = []
    for log in logs:
        is_ours = all(each.format == "raft-ref" for each in log)
        if is_ours and merge is None:
            ours += log
        elif merge is None and _is_log(log):
            runs.append(log)
        else:
            runs += ([each] for each in log)
    return [ours, *runs] if ours else runs


def _is_log(files: Sequence[HistoryFile]) -> bool:
    """Whether files are the rotated parts of a log, and not runs such as ``etcd.1.log``."""
    stems = {re.split(r"\.(?:log|edn|txt|(?:nd)?json)", each.path.name)[0] for each in files}
    is_alike = len(stems) == len({each.format for each in files}) == 1
    return is_alike and not any(each.begins_run for each in files[1:])


def _recognised(path: Path) -> HistoryFile:
    file = HistoryFile(path)
    file.release()  # there may be more files than a process may keep open
    return file


def read_history(files: Sequence[HistoryFile], independent: bool | None = None) -> LoadedHistory:
    """The history in the files of one run.

    ``independent`` says whether Jepsen's values are pairs of a key and a value.

    Raises:
        InputError: if a line is malformed or cut off, or there is no operation.
        OSError: if a file cannot be read.
    """
    ours = [each for each in files if each.format == "raft-ref"]
    if len(ours) == len(files):
        clock = HistoryClock()
        parts = [_read(each, clock) for each in files]
        clock.require_one(sum(map(len, parts)))
        history = LoadedHistory(files, unified(clock.comparable(parts), is_typed=False))
    elif ours:
        cause = "it is in none of Jepsen's formats, so it cannot be merged with a file that is"
        raise ours[0].error(cause, "give them one by one")
    else:
        history = _read_events(files, independent)
    if not (any(history.parts) or history.failed or history.remarks):
        name = files[0].name if len(files) == 1 else ""
        if first := files[0].skipped.first:
            raise files[0].error("no line has an event that can be read", PAGE, *first)
        raise InputError("the history is empty", PAGE, file=name)
    return history


def _read(file: HistoryFile, clock: HistoryClock) -> list[AnyOperationLine]:
    lines = read_lines(file, file.skipped, clock)
    _require_whole(file)
    if not lines and file.skipped.first:
        cause = "no line has an operation, in the format of raft-ref or in one of Jepsen's"
        raise file.error(cause, PAGE, *file.skipped.first)
    return lines


def _read_events(files: Sequence[HistoryFile], independent: bool | None) -> LoadedHistory:
    parts = [each.events() for each in files]
    paths = [each.path for each in files]
    is_one_log = len(files) == 1 or (len(logs_of(paths)) == 1 and _is_log(files))
    calls, failed, remarks, unanswered = paired(chain(*parts)) if is_one_log else merged(parts)
    for file in files:
        _require_whole(file)
    require_no_lost_answer(unanswered, [(file, file.skipped) for file in files])
    history = LoadedHistory(files, (), len(failed), remarks, calls=calls, failures=failed)
    if workload := workload_of(files[0].path):
        history = history._replace(workload=workload)
        independent = workload.is_independent if independent is None else independent
    return _with_operations(history, failed, independent)


def _with_operations(
    history: LoadedHistory, failed: list[events.JepsenEvent], independent: bool | None
) -> LoadedHistory:
    """The history with the operations of its calls, in each reading of keys that is possible."""
    calls = history.calls if independent is False else with_nested_swaps(history.calls)
    independent = independent if calls is history.calls else True
    has_keys = independent  # None while the values may or may not hold keys
    is_json = history.files[0].format == "json"
    pairs = calls if independent is False else as_pairs(calls, failed, is_json=is_json)
    if independent is None and not has_named_locks(calls):
        has_keys = has_independent_keys(
            [call.invocation for call in pairs] + failed * (pairs is calls)
        )
    if has_keys:
        return history._replace(parts=[_lines(pairs, True)], is_independent=True)
    # Keep both readings; `judging` requires them to agree.
    if has_keys is None and has_keys_of_one_kind(pairs):
        with suppress(InputError):
            history = history._replace(with_keys=_lines(pairs, True))
    if independent is None and not history.with_keys:
        history = history._replace(unread_key=unread_key(calls, failed))
    try:
        return history._replace(parts=[_lines(calls, False)])
    except InputError:
        if not history.with_keys:
            raise
        return history._replace(parts=[history.with_keys], with_keys=(), is_independent=True)


def _lines(calls: Sequence[JepsenCall], has_keys: bool) -> list[AnyOperationLine]:
    return unified([operations_of(calls, is_independent=has_keys)], is_typed=True)[0]


def _require_whole(file: HistoryFile) -> None:
    """Without one of its writes a correct history would be reported, so no line may be lost."""
    # An object of another kind, a broken record within the file, or an unfinished last line.
    if file.skipped.strange:
        raise file.error("the object is no operation", PAGE, *file.skipped.strange)
    if file.skipped.fragment:
        raise file.error(*FRAGMENT, *file.skipped.fragment)
    if file.skipped.cut:
        remedy = (
            "complete the operation, without `responded` and `result` if its outcome is unknown"
            if file.format == "raft-ref"
            else "remove the event that is cut off, to check the history until then"
        )
        raise file.error("the file is cut off", remedy, *file.skipped.cut)
