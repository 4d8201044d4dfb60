"""The earlier home of `model_check.libraries.go`."""

from model_check.libraries.go import *  # noqa: F403
