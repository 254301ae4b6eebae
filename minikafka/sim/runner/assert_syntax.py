"""Rewrites each `assert` of a module so that it passes its operands through `assert_operands.py`. Pure.

The condition keeps its shape, so Python evaluates the same operands in the same order. pytest's own
rewriting does not: it evaluates a whole chained comparison, and can evaluate `:=` twice.
"""

import ast
from typing import Any, override

from minikafka.sim.runner import assert_operands
from minikafka.sim.runner.assert_operands import Line, Operand

_ALIAS = "@assert_operands"
"""No source code can have this name."""
_SYMBOLS: dict[type[ast.AST], str] = {
    ast.And: "and", ast.Or: "or", ast.Eq: "==", ast.NotEq: "!=", ast.Lt: "<", ast.LtE: "<=", ast.Gt: ">", ast.GtE: ">=",
    ast.Is: "is", ast.IsNot: "is not", ast.In: "in", ast.NotIn: "not in",
}  # fmt: skip


def rewrite_asserts(module: ast.Module) -> ast.Module:
    """Return the module with its asserts replaced."""
    _AssertReplacer().visit(module)
    first = 0 if ast.get_docstring(module) is None else 1
    first += sum(isinstance(each, ast.ImportFrom) and each.module == "__future__" for each in module.body)
    module.body.insert(first, ast.Import([ast.alias(assert_operands.__name__, _ALIAS)]))
    return ast.fix_missing_locations(module)


class _AssertReplacer(ast.NodeTransformer):
    @override
    def visit_Assert(self, node: ast.Assert) -> ast.stmt:
        operands = _Operands()
        test, line = operands.wrap_condition(node.test)
        description: list[Any] = [(line, *operands.origins), tuple(operands.equations)]
        error = _call("create_error", *map(ast.Constant, description), *filter(None, [node.msg]))
        check = ast.If(ast.UnaryOp(ast.Not(), test), [ast.Raise(error)], [])
        return ast.copy_location(ast.Try([check], [], [], [ast.Expr(_call("forget"))]), node)


def _call(function: str, *arguments: ast.expr) -> ast.expr:
    return ast.Call(ast.Attribute(ast.Name(_ALIAS, ast.Load()), function, ast.Load()), list(arguments), [])


class _Operands:
    """Wraps the operands of one assert, and collects the arguments of `create_error`."""

    def __init__(self) -> None:
        self.origins: list[Line] = []
        self.equations: list[tuple[int, int]] = []
        self._count = 0

    def wrap_condition(self, node: ast.expr, *, is_nested: bool = False) -> tuple[ast.expr, Line]:
        """Return the new code of a condition, and the parts of its description."""
        if isinstance(node, ast.UnaryOp) and isinstance(node.op, ast.Not):
            node.operand, line = self.wrap_condition(node.operand, is_nested=True)
            return node, ("not ", *line)
        if isinstance(node, ast.Compare):
            return node, self._wrap_comparison(node)
        if isinstance(node, ast.BoolOp):
            parts: list[str | Operand] = []
            for index, value in enumerate(node.values):
                node.values[index], line = self.wrap_condition(value, is_nested=True)
                parts += [f" {_SYMBOLS[type(node.op)]} ", *line]
            return node, ("(", *parts[1:], ")") if is_nested else tuple(parts[1:])
        code, operand = self._wrap_value(node)
        return code, (operand,)

    def _wrap_comparison(self, node: ast.Compare) -> Line:
        node.left, left = self._wrap_value(node.left)
        parts: list[str | Operand] = [left]
        for index, operator in enumerate(node.ops):
            node.comparators[index], right = self._wrap_value(node.comparators[index])
            parts += [f" {_SYMBOLS[type(operator)]} ", right]
            if isinstance(operator, ast.Eq):
                self.equations.append((left[0], right[0]))
            left = right
        return tuple(parts)

    def _wrap_value(self, node: ast.expr) -> tuple[ast.expr, Operand]:
        operand = (self._count, ast.unparse(node))
        self._count += 1
        position = len(self.origins)
        if isinstance(node, ast.Attribute):
            self.origins.insert(position, (operand, *self._wrap_owner(node)))
        elif isinstance(node, ast.Call):
            self.origins.insert(position, (operand, *self._wrap_call(node)))
        return ast.copy_location(_call("keep", ast.Constant(operand[0]), node), node), operand

    def _wrap_owner(self, node: ast.Attribute) -> Line:
        node.value, owner = self._wrap_value(node.value)
        return owner, f".{node.attr}"

    def _wrap_call(self, node: ast.Call) -> Line:
        function = self._wrap_owner(node.func) if isinstance(node.func, ast.Attribute) else (ast.unparse(node.func),)
        parts: list[str | Operand] = []
        for index, argument in enumerate(node.args):
            if isinstance(argument, ast.Starred | ast.GeneratorExp):
                parts += [", ", ast.unparse(argument)]
            else:
                node.args[index], operand = self._wrap_value(argument)
                parts += [", ", operand]
        for keyword in node.keywords:
            parts += [", ", ast.unparse(keyword)]
        return *function, "(", *parts[1:], ")"
