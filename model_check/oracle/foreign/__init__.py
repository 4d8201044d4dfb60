"""What every way of checking an implementation shares: its steps, and a confirmed finding."""
