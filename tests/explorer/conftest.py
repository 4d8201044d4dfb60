"""The command ``raft-ref explore``, without its server."""

from collections.abc import Callable

import pytest

from model_check.cli import explore
from model_check.cli.main import run
from model_check.explorer.answers import ExplorerPages


@pytest.fixture
def opened(monkeypatch: pytest.MonkeyPatch) -> Callable[..., str]:
    """A function that runs the command without a server, and returns its first page."""

    def first_page(*arguments: str, request: str = "") -> str:
        answers = []

        def serve(pages: ExplorerPages, address: str, *_: object) -> None:
            answers.append(pages.answer(f"{address}&{request}", is_part=True))

        monkeypatch.setattr(explore, "serve", serve)
        assert run(["explore", *arguments]) == 0
        assert answers[0].status == 200
        return answers[0].html

    return first_page
