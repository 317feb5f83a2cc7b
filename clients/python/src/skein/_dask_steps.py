"""Reads the function calls in a Dask task, which is a `Task` or, before Dask 2025, a tuple."""

from __future__ import annotations

import functools
import sys
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple


class DaskStep(NamedTuple):
    """One call. Its arguments are values, unless another step has to compute them."""

    #: The module and the name of the function.
    name: str
    function: Any
    args: list[Any]
    kwargs: dict[str, Any]


def dask_steps(task: Any, values: dict[Any, Any]) -> Iterator[DaskStep]:
    """Yields a task's own call, and then those fused into it. `values` has its inputs by key."""
    if isinstance(task, _dask_class("Task")):
        function, inner, kwargs = task.func, task.args, task.kwargs
        args = [_dask_value(each, values) for each in inner]
    elif type(task) is tuple and task and callable(task[0]):
        function, inner, kwargs = task[0], task[1:], {}
        args = [_tuple_task_value(each, values) for each in inner]
    else:
        for each in task if type(task) is list else ():
            yield from dask_steps(each, values)
        return
    name = qualified_name(function)
    if name == "dask.utils.apply" and len(args) >= 2 and isinstance(args[1], (list, tuple)):
        function, inner = args[0], args[1]
        name, args = qualified_name(function), [_tuple_task_value(each, values) for each in inner]
    step = DaskStep(name, function, args, kwargs)
    yield step
    for each in inner:
        yield from dask_steps(each, values)
    graph, inputs = _dask_subgraph(step)
    known = {key: _dask_value(each, values) for key, each in graph.items()}
    known.update(inputs)
    for each in graph.values():
        yield from dask_steps(each, known)


def dask_call(model: Any, function: Callable[..., Any], *args: Any) -> Any:
    """Returns a new task in the same form as `model`."""
    if isinstance(model, tuple):
        return (function, *args)
    return _dask_class("Task")(None, function, *args)


def with_dask_inputs(task: Any, keys: list[Any]) -> Any:
    """Returns a task whose result is a list of this task's result and some of its inputs."""
    if isinstance(task, tuple):
        return [task, *keys]
    return _dask_class("List")(task, *map(_dask_class("TaskRef"), keys))


def qualified_name(value: Any) -> str:
    """Returns the module and name of a function or class, or else those of the value's class."""
    if isinstance(value, functools.partial):
        value = value.func
    named: Any = value if hasattr(value, "__qualname__") else type(value)
    return f"{getattr(named, '__module__', '')}.{named.__qualname__}"


def _dask_subgraph(step: DaskStep) -> tuple[dict[Any, Any], dict[Any, Any]]:
    """Returns the graph that a step runs, if any, and the inputs of that graph."""
    if step.name == "dask._task_spec._execute_subgraph" and len(step.args) >= 3:
        graph, _, keys, *arguments = step.args
        return graph, dict(zip(keys, arguments))
    if step.name == "dask.optimization.SubgraphCallable":
        return step.function.dsk, dict(zip(step.function.inkeys, step.args))
    if step.name == "dask_expr._expr.Fused._execute_task":
        return step.args[0], {}
    return {}, {}


def _dask_class(name: str) -> Any:
    """Returns (), of which nothing is an instance, if this version of Dask lacks the class."""
    return getattr(sys.modules.get("dask._task_spec"), name, ())


def _dask_value(argument: Any, values: dict[Any, Any]) -> Any:
    if isinstance(argument, _dask_class("Alias")):
        return values.get(argument.target)
    if isinstance(argument, _dask_class("TaskRef")):
        return values.get(argument.key)
    if isinstance(argument, _dask_class("List")):
        return [_dask_value(each, values) for each in argument.args]
    return argument.value if isinstance(argument, _dask_class("DataNode")) else argument


def _tuple_task_value(argument: Any, values: dict[Any, Any]) -> Any:
    try:
        return values.get(argument, argument)
    except TypeError:
        # An argument that has no hash is no key.
        return argument
