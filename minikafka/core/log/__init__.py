"""One replica's log of one partition: storage, segments, leader epochs, producer state."""
