import sys

from vgd_kernel.model import function_node


def test_annotations_of_a_node_may_name_what_is_not_imported():
    name, scope = "Missing" if sys.version_info >= (3, 14) else "'Missing'", {"__name__": "cell"}
    exec(f"def scale(payload: {name}, factor: int = 2) -> {name}: return payload * factor", scope)
    assert function_node(scope["scale"])(factor="3").factor == 3
