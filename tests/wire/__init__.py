"""Tests of the check of recorded messages, and of the proxy that records them."""
