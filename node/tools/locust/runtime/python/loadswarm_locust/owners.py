"""Finds the expressions in a project's source that may refer to Locust's runner, options or events.

The order of statements is ignored, and attributes, functions and global variables are told apart by name alone.
"""

from __future__ import annotations

import ast
from collections import defaultdict
from typing import Any, Iterable, Iterator

#: Maps each name under which Locust exposes an object to the kind of that object.
SOURCES = {
    "runner": "runner",
    "events": "events",
    **dict.fromkeys(("parsed_options", "parse_args", "parse_known_args", "parse_options"), "options"),
}
_FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)
_ASSIGNMENTS = (ast.Assign, ast.AnnAssign, ast.NamedExpr)
#: These expressions evaluate to one of their operands, or to a container of their operands.
_PASSING = (ast.BoolOp, ast.IfExp, ast.NamedExpr, ast.Dict, ast.List, ast.Tuple)


def name_of(node: Any) -> str:
    return str(getattr(node, "attr", None) or getattr(node, "id", None) or getattr(node, "value", ""))


def _parameters(function: Any) -> list[ast.arg]:
    return [*function.args.posonlyargs, *function.args.args, *function.args.kwonlyargs]


class Owners:
    def __init__(self, trees: Iterable[ast.AST]) -> None:
        #: For each node, maps the local variables in scope to the functions that define them.
        self._locals: dict[Any, dict[str, Any]] = {}
        self._functions: dict[str, list[Any]] = defaultdict(list)
        self._holds: dict[tuple[Any, str], set[str]] = defaultdict(set)
        for tree in trees:
            self._index(tree)
        self.nodes = list(self._locals)
        stored = (node for node in self.nodes if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store))
        self._own_fields = {node.attr for node in stored if name_of(node.value) == "self"}
        flows = [flow for node in self.nodes for flow in self._flows(node)]
        has_changed = True
        while has_changed:
            has_changed = False
            for key, value in flows:
                if new := self.of(value) - self._holds[key]:
                    self._holds[key] |= new
                    has_changed = True

    def of(self, node: Any) -> set[str]:
        """Returns the Locust objects ("runner", "options", "events") that an expression may refer to."""
        name = name_of(node)
        given = {SOURCES[name]} if name in SOURCES else set()
        if isinstance(node, ast.Attribute):
            is_own = name_of(node.value) == "self" and name in self._own_fields
            return self._holds[None, name] | (set() if is_own else given)
        if isinstance(node, ast.Name):
            return self._holds[self._key(node)]
        if isinstance(node, ast.Subscript):
            # Walk the whole key, because Python 3.8 wraps it in an `ast.Index` node.
            return self.of(node.value).union(*map(self.of, ast.walk(node.slice)))
        if isinstance(node, ast.Call):
            is_lookup = name_of(node.func) in ("getattr", "get", "cast")
            return self.of(node.func).union(*map(self.of, node.args if is_lookup else []))
        if isinstance(node, _PASSING):
            return set().union(*map(self.of, ast.iter_child_nodes(node)))
        return given if isinstance(node, ast.Constant) else set()

    def _index(self, tree: ast.AST) -> None:
        waiting: list[tuple[Any, dict[str, Any]]] = [(tree, {})]
        while waiting:
            node, scope = waiting.pop()
            if isinstance(node, _FUNCTIONS):
                inner = list(ast.walk(node))
                names = {one.id for one in inner if isinstance(one, ast.Name) and isinstance(one.ctx, ast.Store)}
                names -= {name for one in inner if isinstance(one, (ast.Global, ast.Nonlocal)) for name in one.names}
                scope = {**scope, **dict.fromkeys([*names, *(one.arg for one in _parameters(node)), "return"], node)}
                self._functions[getattr(node, "name", "")].append(node)
            elif isinstance(node, ast.ClassDef):
                self._functions[node.name] += [one for one in node.body if getattr(one, "name", "") == "__init__"]
            self._locals[node] = scope
            waiting += [(child, scope) for child in ast.iter_child_nodes(node)]

    def _key(self, node: Any) -> tuple[Any, str]:
        while isinstance(node, ast.Subscript):
            node = node.value
        return self._locals[node].get(node.id) if isinstance(node, ast.Name) else None, name_of(node)

    def _flows(self, node: Any) -> Iterator[tuple[tuple[Any, str], Any]]:
        """Yields a (variable, value expression) pair for each variable that the node assigns."""
        if isinstance(node, _ASSIGNMENTS):
            for target in getattr(node, "targets", None) or [getattr(node, "target")]:  # noqa: B009
                parts, values = getattr(target, "elts", [target]), getattr(node.value, "elts", [])
                values = values if len(values) == len(parts) > 1 else [node.value] * len(parts)
                yield from zip(map(self._key, parts), values)
        elif isinstance(node, ast.Return):
            yield (None, getattr(self._locals[node].get("return"), "name", "")), node.value
        elif isinstance(node, ast.ImportFrom) and (node.module or "").split(".")[0] == "locust":
            for alias in node.names:
                name = "events" if alias.name == "*" else alias.name
                yield (None, alias.asname or name), ast.Constant(name)
        elif isinstance(node, _FUNCTIONS):
            for one in _parameters(node):
                # Recognise event listeners: Locust passes them `runner` along with other keyword arguments.
                is_given = one.arg == "runner" and (node.args.kwarg or "environment" in self._locals[node])
                if is_given or name_of(one.annotation).endswith("Runner"):
                    yield (node, one.arg), ast.Constant("runner")
        elif isinstance(node, ast.Call):
            # Treat each argument as a possible callee too: gevent.spawn(f, x), for example, calls f(x).
            callees = [node.func, *node.args]
            for at, callee in enumerate(callees):
                for function in self._functions.get(name_of(callee) or "?", []):
                    names = [one.arg for one in _parameters(function) if one.arg not in ("self", "cls")]
                    yield from (((function, name), value) for name, value in zip(names, callees[at + 1 :]))
                    yield from (((function, each.arg or ""), each.value) for each in node.keywords)
