"""Describe the public API, and compare it with what earlier versions offered.

The description maps each public thing to facts that programs may rely on. A compatible change only
adds facts, so a pinned fact that no longer holds is a break; so is a new requirement on an old
thing. `vgd_kernel/PUBLIC_API.md` says what is public.

    python tests/tools/public_api.py    # pin what is new; refuses while anything is broken

It describes whichever `vgd_kernel` is first on the path, also an earlier release.
"""

import argparse
import enum
import importlib
import inspect
import json
import pkgutil
import sys
import tempfile
from pathlib import Path

from public_commands import command_results

PINNED = Path(__file__).parents[1] / "arch/public_api.json"

PACKAGES = ("vgd_kernel", "vgd_kernel.model", "vgd_kernel.testing", "vgd_kernel.model.errors")
"""Everything in their ``__all__`` is public."""

RETURNED = (
    "Chat", "ChatReply", "Differences", "FlowRecording", "Healing", "History", "MeshView",
    "Messages", "NodeRef", "Offer", "OpenCall", "Promotion", "Revisions", "Usage", "Client",
    "Gathered",
)  # fmt: skip
"""Classes whose objects public functions return. Their members are public, their modules not."""

ADDRESSES = (
    "vgd_kernel.cli.main:main",
    "vgd_kernel.features.deployments.dask_plugin:FlowHostPlugin",
    "vgd_kernel.model.rights:PERMISSIONS",
    "vgd_kernel.model.rights:ROLES",
    "vgd_kernel.operator.scaling:Autoscaler",
    "vgd_kernel.operator.scaling:Reading",
    "vgd_kernel.operator.spec:Autoscaling",
    "vgd_kernel.services.cluster.card:PROTOCOL",
    "vgd_kernel.services.cluster.preload",
    "vgd_kernel.services.heavy.hub_token",
    "vgd_kernel.services.store.migrations:MIGRATIONS",
    "vgd_kernel.testing.pytest_plugin",
    "vgd_server.hub.chart_values",
    "vgd_server.hub.configuration:configure",
    "vgd_server.hub.folder_configuration:configure_folder",
    "vgd_server.pod",
    "vgd_server.scheduler_adapter",
)
"""Paths that the guide has people write into their programs and configuration files."""

REQUIRES = "requires "
WHERE = " where "
"""Joins a requirement and the fact that selects its alternative of a tagged union."""


def _plain(value):
    """Return a default value as text; only its presence counts when it is not a constant."""
    is_constant = value is None or type(value) in (bool, int, float, str)
    return json.dumps(float(value) if type(value) is int else value) if is_constant else "…"


def parameter_facts(function):
    try:
        parameters = inspect.signature(function).parameters.values()
    except TypeError, ValueError:
        return
    for position, each in enumerate(p for p in parameters if p.name not in ("self", "cls")):
        if each.kind in (each.VAR_POSITIONAL, each.VAR_KEYWORD):
            yield "*" if each.kind is each.VAR_POSITIONAL else "**"
            continue
        if each.kind is not each.KEYWORD_ONLY:
            yield f"{position}: {each.name}"
        if each.kind is not each.POSITIONAL_ONLY:
            yield f"keyword {each.name}"
        if each.default is each.empty:
            yield REQUIRES + each.name
        else:
            yield f"{each.name} = {_plain(each.default)}"
    yield "async" if inspect.iscoroutinefunction(function) else "callable"


def _private_traits(classes):
    """Return the inherited members that only built-in node types may rely on."""
    bases = [cls for cls in classes if cls.__module__ == "vgd_kernel.model.catalog.traits"]
    return {x for cls in bases for x in vars(cls) if x not in inspect.getmodule(cls).PUBLIC_TRAITS}


def _python_object(name, value, *, constructed=True):
    if not inspect.isclass(value):
        yield name, parameter_facts(value) if inspect.isfunction(value) else ()
        return
    if hasattr(value, "model_rebuild"):
        value.model_rebuild()  # pydantic may put off the signature until the first use
    own = [cls for cls in value.__mro__ if cls.__module__.startswith("vgd_")]
    facts = [*parameter_facts(value)] if constructed and not issubclass(value, enum.Enum) else []
    if issubclass(value, Exception):  # programs catch by base class
        facts += [f"is {cls.__name__}" for cls in value.__mro__]
    members = {member for cls in own for member in (*vars(cls), *inspect.get_annotations(cls))}
    for member in sorted(members - _private_traits(own)):
        if member.startswith("__"):
            getattr(value, member, None)  # a dataclass may compile the method on its first use
        attribute = inspect.getattr_static(value, member, None)
        attribute = getattr(attribute, "__func__", attribute)
        is_special = member.startswith("__") and member not in ("__init__", "__annotate_func__")
        if is_special and inspect.isfunction(attribute):
            facts.append(member)
        elif not member.startswith("_") and inspect.isfunction(attribute):
            yield f"{name}.{member}", parameter_facts(attribute)
        elif not member.startswith("_"):
            facts.append(f".{member}")
    yield name, facts


def _typed_api():
    """Yield the parameters of the node methods, and the methods of expressions."""
    if not hasattr(vgd_kernel := importlib.import_module("vgd_kernel"), "msg"):
        return  # an earlier release
    from vgd_kernel.model.registry import Registry, builtin_packages
    from vgd_kernel.notebook.node_methods import method_names

    flow = vgd_kernel.Flow(registry=Registry(builtin=builtin_packages()))
    for name in method_names(flow.registry, type(flow), chained=False):
        facts = parameter_facts(getattr(flow, name))
        yield f"vgd_kernel.Flow.{name}", [fact for fact in facts if " = " not in fact]
    column = vgd_kernel.col("a")
    namespaces = [getattr(column, name) for name in ("str", "dt", "list") if hasattr(column, name)]
    for value in (vgd_kernel.msg, vgd_kernel.expr, vgd_kernel.col, column, *namespaces):
        yield from _python_object(type(value).__name__, type(value), constructed=False)
    if hasattr(vgd_kernel, "rule"):
        yield from _python_object("Rules", type(vgd_kernel.rule), constructed=False)


def _python():
    import jupyter_ydoc  # noqa: F401 - it loads a module of the package, and must come first

    import vgd_kernel.notebook

    for package in PACKAGES:
        module = importlib.import_module(package)
        for name in module.__all__:
            yield from _python_object(f"{package}.{name}", getattr(module, name))
    pending = set(RETURNED)
    for each in pkgutil.walk_packages(vgd_kernel.__path__, "vgd_kernel."):
        if "notebook" not in each.name.split("."):
            continue
        for name, value in vars(importlib.import_module(each.name)).items():
            is_ours = inspect.isclass(value) and value.__module__.startswith("vgd_")
            if name in pending and is_ours and (name == "Client" or value.__module__ == each.name):
                pending.remove(name)
                yield from _python_object(name, value, constructed=False)
    yield from _typed_api()
    for address in ADDRESSES:
        path, _, name = address.partition(":")
        try:
            module = importlib.import_module(path)
        except ModuleNotFoundError:
            continue  # the comparison reports it
        if not name:
            yield path, ()
        elif hasattr(module, name):
            yield from _python_object(f"{path}.{name}", getattr(module, name))


def _command(parser):
    facts, position = [], 0
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for verb in action.choices.values():
                yield from _command(verb)
            continue
        if action.help == argparse.SUPPRESS:
            continue
        names = action.option_strings or [f"argument {position}"]
        position += not action.option_strings
        is_many = action.nargs in ("*", "+") or isinstance(action, argparse._AppendAction)
        for name in names:
            facts.append(name if action.nargs == 0 else f"{name} VALUE")
            facts += [f"{name} repeats"] * is_many
            facts += [f"{name} {choice}" for choice in action.choices or ()]
            if action.required and action.nargs not in ("*", argparse.REMAINDER):
                facts.append(REQUIRES + name)
    yield parser.prog, facts


def _shape(schema, document, *, is_input, path="", within=()):
    """Yield the facts of a JSON schema. Inputs may accept more; outputs may hold more."""
    if reference := schema.get("$ref"):
        if not is_input and path:  # many routes answer with it: it is described once
            yield f"{path} is {reference.rpartition('/')[2]}"
        elif reference not in within:
            target = _resolve(schema, document)
            inner = (*within, reference)
            yield from _shape(target, document, is_input=is_input, path=path, within=inner)
        return
    kinds = schema.get("type", [])
    for kind in [kinds] if isinstance(kinds, str) else kinds:
        if path and (is_input or kind != "null"):
            yield f"{path}: {kind}"
    for value in schema.get("enum", [schema["const"]] if "const" in schema else []):
        yield f"{path} takes {json.dumps(value)}"
    if is_input and "default" in schema:
        yield f"{path} = {_plain(schema['default'])}"
    children = [(path, each) for key in ("allOf", "anyOf", "oneOf") for each in schema.get(key, ())]
    tag = schema.get("properties", {}).get("kind", {}).get("const")
    where = "" if tag is None else f"{WHERE}{path}.kind takes {json.dumps(tag)}"
    for name, child in schema.get("properties", {}).items():
        if is_input and name in schema.get("required", ()):
            yield f"{REQUIRES}{path}.{name}{where}"
        if not {"type", "$ref"} & child.keys():
            yield f"{path}.{name}"
        children.append((f"{path}.{name}", child))
    for key, suffix in (("items", "[]"), ("additionalProperties", ".*")):
        if isinstance(schema.get(key), dict):
            children.append((path + suffix, schema[key]))
    for child_path, child in children:
        yield from _shape(child, document, is_input=is_input, path=child_path, within=within)


def _resolve(item, document):
    if "$ref" not in item:
        return item
    for key in item["$ref"].split("/")[1:]:
        document = document[key]
    return document


def _routes():
    from vgd_server import openapi

    document = openapi.document()
    for name, schema in document["components"]["schemas"].items():
        yield f"schema {name}", _shape(schema, document, is_input=False)
    for path, item in document["paths"].items():
        for method in item.keys() & {"get", "put", "post", "patch", "delete"}:
            operation, facts = item[method], []
            for each in (*item.get("parameters", ()), *operation.get("parameters", ())):
                each = _resolve(each, document)
                if each["in"] == "query":
                    facts += [f"?{each['name']}"]
                    facts += [f"{REQUIRES}?{each['name']}"] * each.get("required", False)
            answers = {code: a for code, a in operation["responses"].items() if code < "400"}
            for label, part in {"body": operation.get("requestBody", {}), **answers}.items():
                content = _resolve(part, document).get("content", {})
                schema = content.get("application/json", {}).get("schema", {})
                facts += _shape(schema, document, is_input=label == "body", path=label)
            yield f"{method.upper()} {path}", [*facts, *answers]


def _settings():
    from vgd_kernel import settings

    for table, section in settings.Settings.model_fields.items():
        schema = section.annotation.model_json_schema()
        yield f"[{table}]", _shape(schema, schema, is_input=True)
    yield "variables", getattr(settings, "PROCESS_VARIABLES", ())


def _nodes():
    from vgd_kernel.model import installed

    for name, cls in installed().classes.items():
        if cls.__module__.startswith("vgd_kernel.") and not getattr(cls.spec, "hidden", False):
            schema, outputs = cls.model_json_schema(), cls.spec.outputs
            ports = ["input"] * cls.spec.inputs
            # where a field sets the number, these are the outputs of an entry without that field
            count = outputs if isinstance(outputs, int) else outputs.count({})
            ports += [f"output {n}" for n in range(count)]
            yield name, [*ports, *_shape(schema, schema, is_input=True)]


def declarations():
    """Return the facts that can be read from the code."""
    from vgd_kernel.cli.main import make_parser

    parts = {
        "python": _python(),
        "command": _command(make_parser()),
        "route": _routes(),
        "setting": _settings(),
        "node": _nodes(),
    }
    return {f"{kind} {name}": set(facts) for kind, part in parts.items() for name, facts in part}


def results(folder):
    """Return the exit codes and JSON fields of commands that really ran."""
    return {f"result {name}": facts for name, facts in command_results(folder).items()}


def pinned():
    return {name: set(facts) for name, facts in json.loads(PINNED.read_text("utf-8")).items()}


def breaks(before, now):
    """Return what programs that rely on ``before`` no longer get."""
    problems = [f"{name} is gone" for name in before.keys() - now.keys()]
    for name in before.keys() & now.keys():
        old, new = before[name], now[name]
        problems += [f"{name} lost `{fact}`" for fact in old - new if not fact.startswith(REQUIRES)]
        for fact in new - old:
            fact, _, alternative = fact.partition(WHERE)
            if alternative and (alternative not in old or fact in old):
                continue  # no old request chose it, or it was pinned without the alternative
            parent = fact.removeprefix(REQUIRES).rpartition(".")[0]
            is_in_new_field = parent and not any(each.startswith(f"{parent}:") for each in old)
            if fact.startswith(REQUIRES) and not is_in_new_field:
                problems.append(f"{name} now {fact}")
    return sorted(problems)


def additions(before, now):
    """Return the names of what is new or has grown."""
    return sorted(name for name in now if name not in before or now[name] - before[name])


def pin(facts):
    lines = (f"{json.dumps(n)}: {json.dumps(sorted(facts[n]))}" for n in sorted(facts))
    PINNED.write_text("{\n" + ",\n".join(lines) + "\n}\n", "utf-8")


def main():
    with tempfile.TemporaryDirectory() as folder:
        now = declarations() | results(Path(folder))
    if problems := breaks(pinned(), now):
        sys.exit("\n".join(["These changes break programs. Keep the old way working.", *problems]))
    print("\n".join(additions(pinned(), now)) or "Nothing is new.")
    pin(now)


if __name__ == "__main__":
    main()
