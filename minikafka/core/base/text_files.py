"""Decodes the text files of users, which are UTF-8 with or without a byte order mark."""


class NotUtf8(ValueError):
    """A file has another encoding, or is not text."""

    def __init__(self, line: int) -> None:
        super().__init__(f"line {line} is not UTF-8; save the file as UTF-8")
        self.line = line


def decode_text_file(data: bytes) -> str:
    """Return the text of a file, or raise `NotUtf8`."""
    try:
        text = data.decode("utf-8-sig")
    except UnicodeDecodeError as error:
        raise NotUtf8(error.object.count(b"\n", 0, error.start) + 1) from None
    if "\0" in text:  # UTF-16 without a byte order mark can be valid UTF-8
        raise NotUtf8(text.count("\n", 0, text.index("\0")) + 1)
    # A file that was joined from several ones has a mark at the start of each part.
    return text.replace("\n\ufeff", "\n")
