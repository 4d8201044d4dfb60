"""The signatures of users' functions."""

from annotationlib import Format
from collections.abc import Callable
from inspect import Signature, signature


def signature_of(function: Callable[..., object]) -> Signature:
    """`inspect.signature`, without evaluating annotations: they may have names that are imported
    only for the type checker."""
    return signature(function, annotation_format=Format.STRING)
