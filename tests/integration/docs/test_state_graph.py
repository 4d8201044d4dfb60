"""The picture of the state graph is that of its page."""

from tests.regenerate.state_graph import PICTURE, picture


def test_the_picture_is_current() -> None:
    assert PICTURE.read_text("utf-8") == picture(), "run python -m tests.regenerate state-graph"
