"""The parts of the pytest plugin that are neither hooks nor fixtures."""
