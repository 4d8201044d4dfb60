"""``--against``: the option that names the base, the target as it was before a change.

The *target* is the Raft under test. With a base, ``raft-ref conform`` fails only for what the base
does not do too. The name may also come from the project file, ``raft-ref.toml``.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from model_check.building.errors import UnknownBase
from model_check.cli.options.groups import option_field
from model_check.cli.options.project import project_use
from model_check.cli.options.usage import given, refuse


@dataclass(frozen=True, kw_only=True)
class AgainstOptions:
    """The base with which the target is compared."""

    against: str | None = option_field(
        "--against",
        metavar="REVISION|VERSION|DIR",
        help="With a project file or --library: also build this revision of the checkout, release "
        "or directory, and fail only for what that base does not do.",
    )

    @contextmanager
    def chosen(self) -> Iterator[str | None]:
        """Yield the name of the base, if there is one. If the check then cannot find a base that
        the project file has named, the error names that file."""
        use = project_use()
        # An empty --against turns off the base of the project file.
        has_no_base = self.against is None or (not self.against and use.has_base)
        if not has_no_base:
            refuse(given("update_baseline"), "would miss the old findings: leave out --against")
        try:
            yield None if has_no_base else self.against
        except UnknownBase as error:
            place = f"{use.file}: " if "against" in use.defaults else ""
            raise UnknownBase(f"{place}{error}") from None
