"""Finds APIs and error codes by the names that people write, and names the nearest for a typo."""

from collections.abc import Iterable
lazy import difflib

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import SERVED, ApiKey

# Names that Kafka no longer uses, and that some clients still use.
_FORMER_NAMES = {
    "groupcoordinatornotavailable": ErrorCode.COORDINATOR_NOT_AVAILABLE,
    "grouploadinprogress": ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    "notcoordinatorforgroup": ErrorCode.NOT_COORDINATOR,
    "notleaderforpartition": ErrorCode.NOT_LEADER_OR_FOLLOWER,
}


def parse_api_key(api: str | int) -> ApiKey:
    """Return an API that clients use: `"ListOffsets"`, `"list_offsets"`, `"LIST_OFFSETS"` or 2.

    Raises:
        ValueError: there is no such API, or only brokers use it.
    """
    api = _parse_if_numeric(api)
    if isinstance(api, str):
        wanted = _normalize_name(api)
        api_key = next((key for key in ApiKey if _normalize_name(key.name) == wanted), None)
    else:
        api_key = SERVED.get(api)
    if api_key is None:
        titles = [key.pascal_case_name for key in ApiKey if not key.internal]
        hint = did_you_mean(api, titles) or ": use a name such as 'Produce'"
        raise ValueError(f"there is no API {api!r}{hint}")
    if api_key.internal:
        raise ValueError(f"only brokers send {api_key.pascal_case_name}: name an API that clients use")
    return api_key


def parse_error_code(error: str | int) -> ErrorCode:
    """Return an error code by its name, in any letter case, or by its number.

    Raises:
        ValueError: Kafka has no such error code, or it is NONE.
    """
    error = _parse_if_numeric(error)
    codes = {_normalize_name(code.name): code for code in ErrorCode if code is not ErrorCode.NONE}
    if isinstance(error, str):
        letters = _normalize_name(error)
        error_code = codes.get(letters, _FORMER_NAMES.get(letters))
    else:
        error_code = next((code for code in codes.values() if code == error), None)
    if error == 0 or (isinstance(error, str) and _normalize_name(error) == "none"):
        raise ValueError(f"{error!r} is the code of success: name an error code")
    if error_code is None:
        names = [code.name for code in codes.values()]
        hint = did_you_mean(error, names) or ": use a name such as 'NOT_LEADER_OR_FOLLOWER'"
        raise ValueError(f"Kafka has no error {error!r}{hint}")
    return error_code


def did_you_mean(unknown_name: object, known_names: Iterable[str]) -> str:
    """Return `; did you mean X?` for the nearest known name, or "" if none is near."""
    names = {_normalize_name(name): name for name in known_names}
    near = difflib.get_close_matches(_normalize_name(str(unknown_name)), names, n=1, cutoff=0.5)
    return f"; did you mean {names[near[0]]}?" if near else ""


def _parse_if_numeric(name: str | int) -> str | int:
    """Return the number that a text has, or the text."""
    is_number = isinstance(name, str) and name.removeprefix("-").isdecimal()
    return int(name) if is_number else name


def _normalize_name(name: str) -> str:
    return "".join(letter for letter in name.lower() if letter.isalnum())
