"""The error for a file whose content does not have the format of its name."""


class UnreadableFile(Exception):
    """A file is damaged, or has another format.

    Args:
        name: the name of the file.
        reason: what is wrong, as a clause that follows the name.
    """

    def __init__(self, name: str, reason: str) -> None:
        super().__init__(f"{name} {reason}")
        self.name = name
        self.reason = reason
