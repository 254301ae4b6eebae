"""Leader and follower of one partition: pure state machines, no clock and no I/O."""
