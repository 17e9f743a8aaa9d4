"""The import rules that concern features and cycles; import-linter checks the layers of the core.

`make check` runs this file. Imports inside functions count. Imports for type checkers count too,
except in cycles, which they cannot cause at run time.
"""

import ast
import re
import sys
from difflib import get_close_matches
from graphlib import CycleError, TopologicalSorter
from pathlib import Path
from pkgutil import resolve_name

import grimp

from vgd_kernel.feature import PACKAGE, PRODUCT, features
from vgd_kernel.model import Node
from vgd_kernel.model.fields import Item

ROOT = Path(__file__).parents[2]


WEB = ("extension", "routes", "web_service")
"""The modules and packages of a feature that may need Tornado and Jupyter Server."""

SURFACES = ("cli", "notebook", "preload", "server", *WEB)
"""The parts of a feature that may import what is assembled from all features."""

ASSEMBLED = ("vgd_kernel.app", "vgd_kernel.cli", "vgd_kernel.notebook")

FOR_FEATURES = tuple(
    f"vgd_server.{name}"
    for name in (
        "access",
        "base",
        "forwarding",
        "hooks",
        "people",
        "platform_manager",
        "pod",
        "routes",
        "viewers",
    )
)
"""What the server extension offers to features."""

SHORT_PATHS = ("vgd_kernel.operator", "vgd_kernel.services.cluster.preload", "vgd_server.hub")
"""Public paths that only pass on a feature's names. They are for users: no module imports them."""

TABLE_NODES = f"{PACKAGE}.tables.nodes"

PART_LOOKUP = (
    r"\b(?:(?:parts|part_names|add_features)\(|(?:parts_of|extended|with_feature_methods)\(.+?, )"
    r'"([\w.]+)"'
)


def is_within(module, *packages):
    return f"{module}.".startswith(tuple(f"{package}." for package in packages))


def feature_of(module):
    """Return the feature of a module and the module's path in it; empty strings for the core."""
    if not module.startswith(f"{PACKAGE}."):
        return "", ""
    name, _, path = module.removeprefix(f"{PACKAGE}.").partition(".")
    return name, path


def broken_rule(importer, imported, declared):
    """Return why a module must not import another, None if it may."""
    (own, part), (other, path) = feature_of(importer), feature_of(imported)
    if is_within(imported, *SHORT_PATHS):
        return "that path is for users; import the feature's module"
    if not own:
        if other:
            return "the core imports no feature"
    elif (is_within(imported, "vgd_server") or is_within(path, *WEB)) and not is_within(part, *WEB):
        return f"only a feature's {', '.join(WEB)} may import what needs Tornado"
    elif is_within(imported, "vgd_server") and not is_within(imported, *FOR_FEATURES):
        return "the server extension does not offer that to features"
    elif is_within(imported, *ASSEMBLED) and not is_within(part, *SURFACES):
        return f"only a feature's {', '.join(SURFACES)} may import that"
    elif is_within(importer, TABLE_NODES) and is_within(imported, TABLE_NODES):
        return "a table node imports no other; move what they share to the package of its subject"
    elif other and other != own:
        if own in PRODUCT and other not in PRODUCT:
            return "the product imports no optional feature"
        if other not in declared[own].requires:
            return f'"{own}" does not require "{other}"'
        if not is_within(path, *declared[other].exports):
            return f'"{other}" does not export "{path}"'
    return None


def cycles(imports):
    """Yield the cycles of a graph, given as a set of pairs."""
    imports = set(imports)
    while True:
        sorter = TopologicalSorter()
        for importer, imported in sorted(imports):
            sorter.add(imported, importer)
        try:
            return sorter.prepare()
        except CycleError as error:
            cycle = error.args[1]
            imports.remove((cycle[0], cycle[1]))
            yield " -> ".join(cycle)


def imports_of(*, with_types):
    graph = grimp.build_graph(
        "vgd_kernel", "vgd_server", exclude_type_checking_imports=not with_types, cache_dir=None
    )
    return {
        (module, imported)
        for module in graph.modules
        if not is_within(module, *SHORT_PATHS)
        for imported in graph.find_modules_directly_imported_by(module)
        if imported != module  # code that is pickled by value imports its own module
    }


def problems(at_run_time, with_types, declared):
    for importer, imported in sorted(with_types):
        if rule := broken_rule(importer, imported, declared):
            yield f"{importer} imports {imported}: {rule}"
    packages = {
        tuple(".".join(module.split(".")[:3]) for module in pair)
        for pair in at_run_time
        if all(is_within(module, "vgd_kernel.services", PACKAGE) for module in pair)
    }
    for cycle in {*cycles(at_run_time), *cycles(pair for pair in packages if pair[0] != pair[1])}:
        yield f"import cycle: {cycle}"


def misspelled_parts(folder: Path, imported: set[str]) -> list[str]:
    """Report what nothing imports in a folder of features, if it is named almost like a part."""
    known = {
        part
        for package in ("vgd_kernel", "server_ext")
        for file in (ROOT / package).rglob("*.py")
        for part in re.findall(PART_LOOKUP, file.read_text("utf-8"))
    }
    reports = []
    for pattern, prefix in (("*.py", ""), ("*/__init__.py", ""), ("notebook/*.py", "notebook.")):
        names = {
            part.removeprefix(prefix).split(".")[0] for part in known if part.startswith(prefix)
        }
        for file in sorted(folder.glob(f"*/{pattern}")):
            path = (file.parent if "__init__" in pattern else file).relative_to(folder)
            module = ".".join((PACKAGE, *path.with_suffix("").parts))
            close = path.stem not in names and get_close_matches(path.stem, names, 1, 0.8)
            if close and not any(is_within(each, module) for each in imported):
                reports.append(f"{module} is never loaded: rename it to {close[0]}{path.suffix}")
    return reports


def imported_names(file):
    """Yield the full name of everything that a file imports."""
    for statement in ast.walk(ast.parse(file.read_text("utf-8"))):
        if isinstance(statement, ast.ImportFrom):
            yield from (f"{statement.module}.{alias.name}" for alias in statement.names)
        elif isinstance(statement, ast.Import):
            yield from (alias.name for alias in statement.names)


def helpers_from_nodes(folder: Path) -> list[str]:
    """Report imports from a table node's file, other than its class and the rows of its form."""
    reports = []
    for file in sorted(folder.rglob("*.py")):
        for name in imported_names(file):
            if not is_within(name, TABLE_NODES):
                continue
            value = resolve_name(name)
            if not (isinstance(value, type) and issubclass(value, Node | Item)):
                path = file.relative_to(folder).as_posix()
                reports.append(f"{path} imports {name}: move helpers out of a node's file")
    return reports


if __name__ == "__main__":
    imports = imports_of(with_types=True)
    found = list(problems(imports_of(with_types=False), imports, features()))
    found += misspelled_parts(ROOT / "vgd_kernel/features", {module for _, module in imports})
    found += helpers_from_nodes(ROOT / "vgd_kernel/features/tables")
    print("\n".join(found) or "The import rules hold.")
    sys.exit(bool(found))
