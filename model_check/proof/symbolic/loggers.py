"""Models `logging`, for loggers that run none of the user's code and keep no record.

The proof is for the levels that the loggers have when the servers have started. A call below that
level does nothing. Any other call shows its arguments, and that must not change them.
"""

import io
import logging
import logging.handlers
import sys
from collections import defaultdict
from collections.abc import Callable, Mapping
from functools import partial
from types import BuiltinFunctionType
from typing import Any

from model_check.proof.symbolic.copies import own_method
from model_check.proof.symbolic.domains import has_special_methods
from model_check.proof.symbolic.errors import real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import is_constant
from model_check.proof.symbolic.own_operators import is_of_library
from model_check.proof.symbolic.scalars import decided
from model_check.proof.symbolic.showing import show
from model_check.proof.symbolic.stand_ins import StandIn, Store

LEVELS = {
    "debug": logging.DEBUG,
    "info": logging.INFO,
    "warning": logging.WARNING,
    "error": logging.ERROR,
    "critical": logging.CRITICAL,
}
"""By the name of a logger's method, its level."""
_PLAIN_PARTS = (
    *(logging.Logger, logging.RootLogger, logging.Formatter, logging.Filter, io.TextIOWrapper),
    *(logging.StreamHandler, logging.FileHandler, logging.NullHandler, type(logging.lastResort)),
    *(logging.handlers.RotatingFileHandler, logging.handlers.TimedRotatingFileHandler),
)
_CONVERSIONS = ("__int__", "__index__", "__float__")
"""The methods that a format such as ``%d`` calls."""


def _log(
    logger: logging.Logger,
    level: Any,
    msg: object,
    *arguments: object,
    exc_info: object = None,
    extra: Any = None,
    stack_info: bool = False,
    stacklevel: int = 1,
) -> None:
    if not _is_enabled(logger, level):
        return
    _require_plain(logger)
    if not _are_plain_options(exc_info, extra, stack_info, stacklevel):
        RUN.refuse("these options of a logger", "Give `extra` as a dict, and flags as constants.")
    if len(arguments) == 1 and _is_mapping_with_methods(arguments[0]):
        RUN.refuse("a mapping of this class as the only argument of a logger", "Log a plain dict.")
    # It raises KeyError for a key such as "name", which a record has already.
    real_call(logger.makeRecord, "", 0, "", 0, "", (), None, extra=dict.fromkeys(extra or ()))
    errors = (sys.exception(), exc_info) if exc_info else ()
    for value in (msg, *arguments, *errors, *(extra or {}).values()):
        show_silently(value)


def only_writes(part: Any) -> bool:
    """Whether a logger or a handler lets no code of the user's see a record."""
    helpers = (getattr(part, "formatter", None), getattr(part, "stream", None), *part.filters)
    return all(each is None or type(each) in _PLAIN_PARTS for each in (part, *helpers))


def _are_plain_options(exc_info: object, extra: Any, stack_info: object, level: object) -> bool:
    is_error = issubclass(type(exc_info), BaseException) and not has_special_methods(type(exc_info))
    return (
        (exc_info is None or type(exc_info) is bool or is_error)
        and (extra is None or (type(extra) is dict and all(type(key) is str for key in extra)))
        and type(stack_info) is bool
        and type(level) is int
    )


def _is_mapping_with_methods(value: object) -> bool:
    """Whether a record may run code when it tests a lone argument, and looks up keys in it."""
    if issubclass(type(value), StandIn) and not issubclass(type(value), Store):
        return False
    is_dict = type(value) is dict or (is_of_library(type(value)) and value.__class__ is dict)
    return not is_dict and isinstance(value, Mapping)


def show_silently(value: object) -> None:
    """Make a text of a value, as a handler does. A method that may raise is refused."""
    for each in (value, *(value.values() if type(value) is dict else ())):
        if type(value) is defaultdict or own_method(type(each), _CONVERSIONS):
            RUN.refuse(f"logging a {type(each).__name__}, which may run code", "Log its `repr`.")
    show(value, *_causes(value), has_digits=False)


def _causes(error: Any) -> list[object]:
    """The exceptions and the notes that a traceback shows besides this one."""
    found = [error]
    for each in found:  # it grows
        if issubclass(type(each), BaseException):
            more = each.__cause__, each.__context__, vars(each).get("__notes__")
            found += [it for it in more if not any(it is known for known in found)]
    return found[1:]


def _is_enabled(logger: logging.Logger, level: Any) -> bool:
    if type(logger) not in (logging.Logger, logging.RootLogger):
        _refuse_configuration(logger)
    level = decided(level)
    if not isinstance(level, int):
        RUN.refuse("a level of logging that is no integer", "Use one such as `logging.INFO`.")
    return logger.isEnabledFor(level)


def _require_plain(logger: logging.Logger) -> None:
    """Refuse a logger whose records could reach the user's code, or be read again."""
    parts: list[object] = [logger, logging.lastResort, *logger.filters]
    if logging.getLogRecordFactory() is not logging.LogRecord:
        parts.append(logging.getLogRecordFactory())
    current: logging.Logger | None = logger
    while current:
        for handler in current.handlers:
            parts += [
                handler,
                *handler.filters,
                handler.formatter,
                getattr(handler, "stream", None),
            ]
        current = current.parent if current.propagate else None
    for part in (each for each in parts if each is not None):
        if type(part) not in _PLAIN_PARTS:
            _refuse_configuration(part)
        for hook in filter(callable, vars(part).values()):  # such as a handler's ``rotator``
            if type(hook) is not BuiltinFunctionType:
                _refuse_configuration(hook)


def _refuse_configuration(part: object) -> None:
    RUN.refuse(
        f"logging through a {type(part).__qualname__}, which could change what a server reads",
        "Let the adapter call `logging.disable()`, or use only the classes of `logging`.",
    )


def _configure(function: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> None:
    """Change the loggers, which all servers share. A step could read that."""
    given = *arguments, *keywords.values()
    if not (RUN.is_starting and all(is_constant(it) or id(it) in RUN.shared for it in given)):
        RUN.refuse(f"this call of `{function.__name__}`", "Configure logging in the adapter.")
    with RUN.plainly():
        real_call(function, *arguments, **keywords)


def _shared(function: Callable[..., logging.Logger], /, *arguments: Any) -> logging.Logger:
    """Get a logger by its name. Even a new one belongs to no server."""
    given = decided(arguments)
    if not all(type(each) in (str, type(None)) or id(each) in RUN.shared for each in given):
        RUN.refuse("this name of a logger", "Give it a string.")
    with RUN.plainly():
        logger = real_call(function, *given)
    if id(logger) not in RUN.shared:
        RUN.share([logger])
    return logger


def logger_models() -> dict[Any, Callable[..., Any]]:
    """By each function of `logging` and each method of a logger, its replacement."""
    methods = {name: partial(_at_level, level) for name, level in LEVELS.items()}
    methods |= {"log": partial(_log), "exception": partial(_at_level, logging.ERROR, exc_info=True)}
    return {
        **{getattr(logging.Logger, name): model for name, model in methods.items()},
        **{getattr(logging, name): partial(model, logging.root) for name, model in methods.items()},
        **{it: partial(_shared, it) for it in (logging.getLogger, logging.Logger.getChild)},
        **{it: partial(_configure, it) for it in (logging.basicConfig, logging.Logger.setLevel)},
        logging.Logger.warn: methods["warning"],
        logging.Logger.isEnabledFor: _is_enabled,
        logging.LoggerAdapter: RUN.models.LoggerAdapter,
    }


def _at_level(level: int, logger: logging.Logger, /, *arguments: Any, **keywords: Any) -> None:
    _log(logger, level, *arguments, **keywords)
