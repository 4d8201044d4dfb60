"""Damaged files in great numbers, and the limits on input at their real size."""
