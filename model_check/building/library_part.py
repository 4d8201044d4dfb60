"""Names the checked Raft library in JSON reports, as their field ``library``.

That is a release, such as ``{"name": ..., "version": ...}``, or a user's checkout, with ``source``
in place of the version. Several commands' reports share this type.
"""

from typing import Annotated

import msgspec


class LibraryPart(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A release of a library, or a checkout of it."""

    name: str
    version: str | None = None
    source: str | None = None
    """The directory of the checkout, as it was given. There is then no version."""
    folder: str | msgspec.UnsetType = msgspec.UNSET
    """The directory of the user's copy of the adapter, if that replaces the shipped one."""

    def __str__(self) -> str:
        return f"{self.name} {self.version or f'in {self.source}'}"


CheckedLibrary = Annotated[
    LibraryPart | None, msgspec.Meta(description="The library of `--library`; otherwise null.")
]
