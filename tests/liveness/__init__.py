"""Tests of `model_check.liveness`."""
