"""The name by which stories call a program."""

import re
from collections.abc import Sequence
from itertools import pairwise
from pathlib import PurePath

UNNAMED = "the program"

_WRAPPERS = (
    "python", "node", "java", "ruby", "perl", "php", "sh", "bash", "dash", "zsh", "dotnet", "npm", "npx", "uv", "go",
    "env", "timeout", "exec", "run", "start", "poetry", "setsid",
)  # fmt: skip
_SHELL = re.compile(r"(.*[/\\])?(ba|da|z)?sh(\.exe)?")


def program_name(command: Sequence[str]) -> str:
    """Return a short name for stories.

    >>> program_name(["node", "src/worker.js", "--fast"])
    'worker'
    >>> program_name(["sh", "-c", "cd shop && timeout 60 python3 billing.py | tee log"])
    'billing'
    >>> program_name(["python3", "-c", "from shop import main; main()"])
    'the program'
    """
    words = [*part.split() for part in command]
    for previous, word in pairwise(["", *words]):
        if re.fullmatch(r"-[a-z]?[a-z]?c|-e", word):  # a script or source code follows
            is_shell = any(map(_SHELL.fullmatch, command))
            script = next((after for flag, after in pairwise(command) if flag == word), "")
            if is_shell and word == "-e":
                continue
            return _name_in_shell_script(script) if is_shell else UNNAMED
        if previous in ("-cp", "-classpath", "-o") or not re.fullmatch(r"[\w./][\w./-]*", word):
            continue
        # A module or a class.
        is_dotted = previous == "-m" or re.fullmatch(r"(\w+\.){3,}\w+", word)
        for name in reversed(word.split(".")) if is_dotted else [PurePath(word).stem]:
            if not _is_wrapper(name):
                return name
    return UNNAMED


def _is_wrapper(name: str) -> bool:
    return name.rstrip("0123456789.") in (*_WRAPPERS, "")


def _name_in_shell_script(script: str) -> str:
    """Return the name of the only command, or of the last one that begins with a path or a wrapper.

    Other commands may belong to the shell.
    """
    pipelines = re.split(r"&&|\|\||[;\n]|&(?!\S)", script.strip())
    for pipeline in reversed(pipelines):
        words = [word for word in pipeline.partition("|")[0].split() if "=" not in word and word not in ("do", "then")]
        if words and words[0] != "." and (len(pipelines) == 1 or "/" in words[0] or _is_wrapper(words[0])):
            return program_name(words)
    return UNNAMED
