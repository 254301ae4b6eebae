"""Does what a broker says when it refuses to start."""

import re
from pathlib import Path


def follow_advice(line, directory):
    """Delete or move the file that a line names; fail if the line has no such advice."""
    if line.endswith("mv __cluster_metadata-0 metadata.damaged"):
        (directory / "__cluster_metadata-0").rename(directory / "metadata.damaged")
    else:
        named = re.search(rf"({re.escape(str(directory))}/[^ :]+).*[Dd]elete it", line)
        assert named is not None, line
        Path(named[1]).unlink()
