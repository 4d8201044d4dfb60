"""The earlier home of `model_check.wiretap.runner.process`."""

from model_check.wiretap.runner.process import *  # noqa: F403
