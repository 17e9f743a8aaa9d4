from vgd_kernel.model import function_node
from vgd_kernel.nodes.function.function import Library
from vgd_kernel.toolkit.builder.parameters import rows_of


def test_annotations_of_a_node_may_name_what_is_not_imported():
    name, scope = "Missing", {"__name__": "cell"}
    exec(f"def scale(payload: {name}, factor: int = 2) -> {name}: return payload * factor", scope)
    assert function_node(scope["scale"])(factor="3").factor == 3


def test_a_module_is_named_once_if_its_variable_has_the_same_name():
    _, write, read = rows_of(Library)
    assert write(["fs"]) == [{"var": "fs", "module": "fs"}]
    for rows in (write(["fs"]), write({"fs": ""})):
        assert write(read(rows)) == rows
