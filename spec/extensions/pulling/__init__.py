"""Followers that fetch entries from their leader, as in Kafka's KRaft. The core never does."""
