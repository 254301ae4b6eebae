"""Makes a failed `assert` in a worker show its values, in the modules that pytest would rewrite.

pytest has no public interface for this. If one of the private parts is missing, the modules are
imported unchanged, and a warning says so. The verdict of a test is the same either way.
"""

from __future__ import annotations

import ast
import logging
import sys
import sysconfig
from collections.abc import Sequence
from functools import cache
from importlib import import_module, metadata
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import PurePath
from types import CodeType
from typing import Any, TypedDict

from minikafka.sim.assert_values import error_with_values
from minikafka.sim.runner.value_difference import describe_difference

logger = logging.getLogger(__name__)

_REWRITE = "_pytest.assertion.rewrite"
_ERROR_WITH_VALUES = f"__import__({error_with_values.__module__!r}, fromlist=['_']).{error_with_values.__name__}"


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
        _warn_about_plain_asserts(error)
        return None
    return RewriteRules(file_patterns=patterns, modules=sorted({test_module, *registered}))


@cache
def _packages_of_installed_plugins() -> set[str]:
    plugins = metadata.entry_points(group="pytest11")
    return {file.parts[0].removesuffix(".py") for each in plugins if each.dist for file in each.dist.files or ()}


def _warn_about_plain_asserts(error: Exception) -> None:
    logger.warning("With this version of pytest, a failed assert in a simulation may show no values: %r", error)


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
    def get_code(self, fullname: str) -> CodeType | None:
        """Return the rewritten code. It is not cached, because an ordinary import would then find it."""
        source = self.get_data(self.path)
        if b"assert" in source:
            tree = ast.parse(source, self.path)
            try:
                rewrite: Any = import_module(_REWRITE)
                plain = _PlainAsserts()
                rewrite.rewrite_asserts(plain.visit(tree), source, self.path)
                _keep_messages(plain.visit(tree))
                rewrite.util._reprcompare = _explain_comparison  # noqa: SLF001
                return compile(tree, self.path, "exec", dont_inherit=True)
            except SyntaxError:
                pass  # the ordinary import reports it
            except Exception as error:  # noqa: BLE001 - a private part can change in any way
                _warn_about_plain_asserts(error)
        return super().get_code(fullname)


class _PlainAsserts(ast.NodeTransformer):
    """Takes out the asserts whose meaning pytest would change. A second visit puts them back.

    pytest evaluates every operand of a chained comparison, can evaluate `:=` twice, and stores its
    values in variables, which a class such as an `Enum` would take for its members.
    """

    def __init__(self) -> None:
        self._taken_out: dict[ast.stmt, ast.Assert] = {}
        self._is_in_class_body = False

    def visit(self, node: ast.AST) -> Any:
        if isinstance(node, ast.Pass):
            return self._taken_out.get(node, node)
        if isinstance(node, ast.Assert) and (self._is_in_class_body or _depends_on_evaluation_order(node)):
            placeholder = ast.copy_location(ast.Pass(), node)
            self._taken_out[placeholder] = node
            return placeholder
        was_in_class_body = self._is_in_class_body
        if isinstance(node, ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef):
            self._is_in_class_body = isinstance(node, ast.ClassDef)
        self.generic_visit(node)
        self._is_in_class_body = was_in_class_body
        return node


def _depends_on_evaluation_order(statement: ast.Assert) -> bool:
    # A chain that is the whole condition is cut short only if the assert fails anyway.
    return any(
        isinstance(node, ast.NamedExpr)
        or (isinstance(node, ast.Compare) and node.ops[1:] and node is not statement.test)
        for node in ast.walk(statement)
    )


def _keep_messages(tree: ast.Module) -> None:
    """Make each rewritten assert raise `error_with_values`, with its message apart from the values."""
    for node in ast.walk(tree):
        # pytest turns an assert into an `if`, whose body formats the text and then raises.
        last = node.body[-1] if isinstance(node, ast.If) else None
        if not isinstance(last, ast.Raise) or not isinstance(call := last.exc, ast.Call):
            continue
        if not any(_is_call_of(argument, "_format_explanation") for argument in call.args):
            continue
        for inner in list(ast.walk(node)):
            if isinstance(inner, ast.Call) and _is_call_of(inner, "_format_assertmsg"):
                call.args.insert(0, inner.args[0])
                inner.args[0] = ast.copy_location(ast.Constant(""), node)
        call.func = ast.parse(_ERROR_WITH_VALUES, mode="eval").body
        for part in ast.walk(call.func):
            ast.copy_location(part, node)


def _is_call_of(node: ast.expr, helper: str) -> bool:
    return isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr == helper


def _explain_comparison(operator: str, left: object, right: object) -> str | None:
    """Return the difference of two values that pytest abbreviates; None leaves the text to pytest.

    pytest's own comparison needs the configuration of a running session, which a worker lacks.
    """
    try:
        short_left, short_right = map(sys.modules[_REWRITE]._saferepr, (left, right))  # noqa: SLF001
        if operator != "==" or (short_left, short_right) == (repr(left), repr(right)):
            return None
        lines = describe_difference(left, right)
    except Exception:  # noqa: BLE001 - a broken `__repr__` must not replace the AssertionError
        return None
    # pytest indents a line that starts with a tilde, and uses the result as a format string.
    return "\n~".join([f"{short_left} == {short_right}", *lines]).replace("%", "%%") if lines else None
