"""The most general server may do whatever the rules allow (`server`), within a small `scope`, and
send every message that they allow (`messages`). Exploring it shows whether the rules suffice, and
which of them are needed (`model_check.rules.necessity`)."""
