"""Notebook nodes keep naming the same notebook."""

import json

import pytest

from vgd_kernel.services.moves import Move
from vgd_kernel.services.moves.notebook_nodes import retarget_files


def text_of(path):
    node = {"type": "notebook", "id": "n", "z": "t", "notebook": path, "wires": [[]]}
    text = json.dumps([{"id": "t", "type": "tab"}, node], indent=1, ensure_ascii=False)
    return "\ufeff" + text.replace("\n", "\r\n")


@pytest.fixture
def root(tmp_path):
    for name in ("work/a.ipynb", "work/steps/b.ipynb", "work2/a.ipynb", "top.ipynb"):
        (tmp_path / name).parent.mkdir(exist_ok=True, parents=True)
        (tmp_path / name).touch()
    (tmp_path / "work/link").symlink_to("steps")
    return tmp_path.resolve()


def move_with_flow(root, path, old, new, mode=0o640):
    flow, move = root / "work/w.flow.json", Move(root / old, root / new)
    flow.write_bytes(text_of(path.replace("ROOT", str(root))).encode())
    flow.chmod(mode)
    move.old.rename(move.new)
    retarget_files([move.apply(flow)], move, root)
    return move.apply(flow)


@pytest.mark.parametrize(
    ("before", "old", "new", "after"),
    [
        ("a.ipynb", "work/a.ipynb", "work/ä b.ipynb", "ä b.ipynb"),
        ("./a.ipynb", "work/a.ipynb", "c.ipynb", "../c.ipynb"),
        ("steps/b.ipynb", "work/steps", "work/parts", "parts/b.ipynb"),
        ("./a.ipynb", "work", "done", "./a.ipynb"),
        ("../top.ipynb", "work", "work2/done", "../../top.ipynb"),
        ("a.ipynb", "work/w.flow.json", "work2/w.flow.json", "../work/a.ipynb"),
        ("a.ipynb", "work/w.flow.json", "work/v.flow.json", "a.ipynb"),
        ("a.ipynb", "work2/a.ipynb", "work2/c.ipynb", "a.ipynb"),
        ("../work2/a.ipynb", "work", "done", "../work2/a.ipynb"),
        ("ROOT/work/a.ipynb", "work", "done", "ROOT/done/a.ipynb"),
        ("top.ipynb", "top.ipynb", "c.ipynb", "../c.ipynb"),
        ("top.ipynb", "work2", "other", "top.ipynb"),
        ("link/b.ipynb", "work/link", "work/short", "short/b.ipynb"),
        ("link/b.ipynb", "work/steps/b.ipynb", "work/c.ipynb", "c.ipynb"),
        ("${DIR}/a.ipynb", "work/w.flow.json", "w.flow.json", "${DIR}/a.ipynb"),
        ("never.ipynb", "work/w.flow.json", "w.flow.json", "never.ipynb"),
    ],
)
def test_only_the_path_changes_and_it_names_the_same_notebook(root, before, old, new, after):
    flow = move_with_flow(root, before, old, new)
    assert flow.read_bytes().decode() == text_of(after.replace("ROOT", str(root)))
    assert flow.stat().st_mode & 0o777 == 0o640


def test_a_broken_file_does_not_keep_others_from_following(root):
    broken, flow = root / "broken.flow.json", root / "w.flow.json"
    broken.write_text('[{"type": "notebook"')
    flow.write_text(text_of("old.ipynb"))
    retarget_files([broken, flow], Move(root / "old.ipynb", root / "top.ipynb"), root)
    assert broken.read_text() == '[{"type": "notebook"'
    assert '"top.ipynb"' in flow.read_text()
