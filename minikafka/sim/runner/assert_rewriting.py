"""Makes a failed `assert` in a worker show its values, in the modules that pytest would rewrite.

pytest has no public list of these modules. If its private one is missing, all modules are imported
unchanged, and a warning says so.
"""

import ast
import logging
import sys
import sysconfig
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from importlib import metadata
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import PurePath
from types import CodeType
from typing import Any, TypedDict, override

from minikafka.sim.runner.assert_syntax import rewrite_asserts

logger = logging.getLogger(__name__)

_REWRITE = "_pytest.assertion.rewrite"


class RewriteRules(TypedDict):
    """The modules whose asserts are rewritten, in addition to each `conftest.py`.

    Attributes:
        file_patterns: pytest's setting `python_files`.
        modules: the names of modules, and of packages with all their modules.
    """

    file_patterns: list[str]
    modules: list[str]


def rules_of_running_pytest(test_module: str) -> RewriteRules | None:
    """Return pytest's rules; None without pytest, or with `--assert=plain`."""
    hook: Any = next((finder for finder in sys.meta_path if type(finder).__module__ == _REWRITE), None)
    if hook is None:
        return None
    try:
        # Installed plugins include libraries such as anyio, and rewriting them would slow down each seed.
        registered = set(hook._must_rewrite) - _packages_of_installed_plugins()  # noqa: SLF001
        patterns = list(hook.config.getini("python_files"))
    except Exception as error:  # noqa: BLE001 - a private part can change in any way
        logger.warning("With this version of pytest, a failed assert in a simulation may show no values: %r", error)
        return None
    return RewriteRules(file_patterns=patterns, modules=sorted({test_module, *registered}))


@cache
def _packages_of_installed_plugins() -> set[str]:
    plugins = metadata.entry_points(group="pytest11")
    return {file.parts[0].removesuffix(".py") for each in plugins if each.dist for file in each.dist.files or ()}


def rewrite_asserts_of_later_imports(rules: RewriteRules) -> None:
    """Apply the rules in this process, which must be a worker. A run can import modules, too."""
    finders = sys.meta_path
    finders.insert(finders.index(PathFinder) if PathFinder in finders else len(finders), _RewritingFinder(rules))


def apply_rules_to_spec(rules: RewriteRules, spec: ModuleSpec) -> bool:
    """Give a module the loader that rewrites its asserts, and return True, if the rules select it."""
    if spec.origin is None or not isinstance(spec.loader, SourceFileLoader):
        return False
    file = PurePath(spec.origin)
    is_named = f"{spec.name}.".startswith(tuple(f"{name}." for name in rules["modules"]))
    is_test_file = any(map(file.match, ["conftest.py", *rules["file_patterns"]]))
    if is_named or (is_test_file and not any(map(file.is_relative_to, _library_folders()))):
        spec.loader = _RewritingLoader(spec.name, spec.origin)
        return True
    return False


@cache
def _library_folders() -> list[str]:
    """Return the folders that a pattern such as `*.py` is not meant for."""
    return [sysconfig.get_path(name) for name in ("stdlib", "purelib", "platlib")]


class _RewritingFinder:
    def __init__(self, rules: RewriteRules) -> None:
        self._rules = rules

    def find_spec(self, name: str, path: Sequence[str] | None, target: object = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path)
        return spec if spec is not None and apply_rules_to_spec(self._rules, spec) else None


class _RewritingLoader(SourceFileLoader):
    @override
    def get_code(self, fullname: str) -> CodeType | None:
        """Return the rewritten code. It is not cached, because an ordinary import would then find it."""
        source = self.get_data(self.path)
        if b"assert" in source and not sys.flags.optimize:
            # The compiler accepts deeper expressions than a visitor does, and f-strings that `ast` cannot print.
            with suppress(RecursionError, ValueError):
                return compile(rewrite_asserts(ast.parse(source, self.path)), self.path, "exec", dont_inherit=True)
        return super().get_code(fullname)
