"""Small tools that any part of the checker may use. They know nothing of Raft or of any search."""
