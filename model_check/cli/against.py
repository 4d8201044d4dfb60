"""``--against``: the option that names the base, the target as it was before a change."""

from __future__ import annotations

from dataclasses import dataclass

from model_check.cli.options.building import build_session
from model_check.cli.options.groups import option_field
from model_check.cli.options.project import project_use
from model_check.cli.options.usage import given, refuse
from model_check.stepped.protocol.cluster import Adapter
from model_check.targets.base import BuiltBase
from model_check.targets.errors import UnknownBase
from model_check.targets.target import Target


@dataclass(frozen=True, kw_only=True)
class AgainstOptions:
    """The base with which the target is compared."""

    against: str | None = option_field(
        "--against",
        metavar="REVISION|VERSION|DIR",
        help="With a project file or --library: also build this revision of the checkout, release "
        "or directory, and fail only for what that base does not do.",
    )

    def built(self, target: Target, settings: Adapter) -> BuiltBase | None:
        """Return the base of ``target``, if one is given. Adapters are tried with ``settings``.

        Raises:
            TargetError: if it cannot be found or built.
        """
        use = project_use()
        if self.against is None or (not self.against and use.has_base):
            return None
        refuse(given("update_baseline"), "would miss the old findings: leave out --against")
        try:
            return target.base(self.against, settings, build_session())
        except UnknownBase as error:
            place = f"{use.file}: " if "against" in use.defaults else ""
            raise UnknownBase(f"{place}{error}") from None
