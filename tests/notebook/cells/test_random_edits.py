"""Random canvas actions and code edits, on cells of many styles, keep code and canvas equal."""

import ast
import io
import random
import re
import tokenize
from collections import Counter

import pytest
from notebook_driver import Notebook, essence, receivers
from rotation import todays

from vgd_kernel.notebook.cells.comparison import wires_in
from vgd_kernel.notebook.cells.program import ChoiceNeeded, EditRefused

NAMES = ["", "", "tick", "Zähler 🚲", "big?", "out", 'a "b"', "it's", "json"]
RULE = {"t": "gt", "v": "4", "vt": "num"}
FIELDS = {
    "inject": [{"topic": "ü"}, {"topic": "two\nlines"}, {"topic": ""}],
    "debug": [{"active": False}, {"active": True}],
    "json": [{"action": "obj"}, {"action": ""}, {"info": "A note"}, {"d": True}],
    "sort rows": [{"limit": 0}, {"limit": 7}, {"by": [{"column": "b", "order": "descending"}]}],
    "filter rows": [
        {"mode": "expression", "expression": text} for text in ("a > 9", "a > 3 and b < 2", "b")
    ],
    "switch": [{"rules": [RULE] * count, "outputs": count} for count in (1, 2, 3)],
    "append tables": [{}],
    "function": [{"func": "let a = 1;\nreturn msg;"}, {"func": "return msg; // #"}],
}
CALLS = [
    "json()", "json(name='é')", "sort_rows('a', limit=limit)", 'filter_rows(col("a") > limit)',
    'filter_rows(f"a > {limit}", name="big")', "sort_rows( limit = max(2, 1) )", "append_tables()",
    "switch(msg.payload > 4, otherwise=True)", "function()", "python(half)",
]  # fmt: skip
PREAMBLE = """limit = 3  # a parameter

def half(msg):
    return msg

def tail(node):
    return node.json().debug()
"""


def statement(rng, nodes, number):
    """Return a statement that continues from one of some variables, and add its own to them."""
    source, name = rng.choice(nodes), f"n{number}"
    a, b = rng.choice(CALLS), rng.choice(CALLS)
    text = rng.choice([
        f"{name} = {source}.{a}",
        f"{name} = {source}.{a}.{b}  # remark {number}",
        f"{source}.{a}.debug()",
        f"# über {number}\n{name} = (\n    {source}\n    .{a}  # step {number}\n    .{b}\n)",
        f"{name} = {source}.sort_rows(\n    'a',  # key {number}\n    limit=2,\n)",
        f"{name} = {source} >> flow.add('json', name='added {number}')",
        f"{name} = flow.add('json')\n{source} >> {name} >> flow.add('debug')",
        f"{source} >> half",
        f"for i in range(2):\n    {source}.json(name=f'loop {number} {{i}}').debug()",
        f"tail({source})",
        f"{name} = flow.gather({source}, {rng.choice(nodes)}).append_tables()",
        f"{name}, rest{number} = {source}.switch(msg.payload > 4, otherwise=True)",
        f"other{number} = 'ß'; {name} = {source}.{a}; other{number} += '#'",
        f"%cd -q .\n{name} = flow.inject(topic='ü')",
        f"{name} = {source} \\\n    .{a}",
        f"{source}.json().configure(action='str')",
    ])  # fmt: skip
    nodes += [name] * bool(re.search(rf"\b{name}(, \w+)? = ", text))
    return text


def cells_of(rng):
    nodes = ["start"]
    first = "\n" * rng.randrange(3) + "from vgd_kernel import Flow, col, msg\nflow = Flow('x')"
    if rng.random() < 0.2:
        return [PREAMBLE, f"{first}\nflow"]
    cells = [[first, "start = flow.inject()"]]
    for number in range(rng.randrange(7)):
        cells += [[]] * (rng.random() < 0.2)
        cells[-1].append(statement(rng, nodes, number))
    return [PREAMBLE, *("\n".join([*lines, "flow"]) for lines in cells)]


def act(rng, canvas):
    """Do what a person does on a canvas; return the IDs of the nodes concerned."""
    nodes = [entry["id"] for entry in canvas if "wires" in entry]
    wires = wires_in(canvas.by_id())
    outputs = [(id, port) for id in nodes for port in range(len(canvas.entry(id)["wires"]))]
    inputs = [id for id in nodes if canvas.entry(id)["type"] != "inject"]
    kinds = ["add", "append", "insert", "drop", "field", "field", "name", "wire", "cut", "delete"]
    kind, node = rng.choice([*kinds, "delete", "move", "group"]), rng.choice(nodes or [None])

    def add(types):
        type = rng.choice(types)
        fields = rng.choice([{}, *FIELDS[type]])
        return canvas.add(type, id=f"{rng.getrandbits(64):016x}", name=rng.choice(NAMES), **fields)

    steps = [type for type in FIELDS if type not in ("inject", "debug")]
    if kind == "append" and outputs:
        source, port = rng.choice(outputs)
        canvas.connect(source, add([*steps, "debug"]), port)
    elif kind in ("insert", "drop") and wires:
        source, port, target = rng.choice(wires)
        loose = [id for id, _ in outputs if id in inputs and not any(id in w for w in wires)]
        new = rng.choice(loose) if kind == "drop" and loose else add(steps)
        canvas.splice(new, source, target, port)
    elif kind == "field" and node:
        canvas.set(node, **rng.choice(FIELDS.get(canvas.entry(node)["type"], [{"name": "f"}])))
        entry = canvas.entry(node)
        if entry["type"] == "switch":
            canvas.set(node, wires=[*entry["wires"], [], []][: entry["outputs"]])
    elif kind == "name" and node:
        canvas.set(node, name=rng.choice(NAMES))
    elif kind == "wire" and outputs and inputs:
        source, port = rng.choice(outputs)
        canvas.connect(source, rng.choice(inputs), port)
    elif kind == "cut" and wires:
        source, port, target = rng.choice(wires)
        canvas.cut(source, target, port)
    elif kind == "delete" and node:
        canvas.delete(node, heals=rng.random() < 0.6)
    elif kind == "move" and node:
        canvas.set(node, y=rng.randrange(900))
    elif kind == "group" and node and "g" not in canvas.entry(node):
        id = f"{rng.getrandbits(64):016x}"
        fields = {"z": canvas.entry(node)["z"], "name": "", "style": {"label": True}}
        canvas.insert({"id": id, "type": "group", "nodes": [node], **fields})
        canvas.set(node, g=id)
    else:
        add(list(FIELDS))
    for entry in [e for e in canvas if e["type"] == "group" and not e["nodes"]]:
        canvas.remove(entry["id"])
    return kind


def comments(code):
    tokens = tokenize.generate_tokens(io.StringIO(code).readline)
    texts = " ".join(token.string for token in tokens if token.type == tokenize.COMMENT)
    return Counter(each.strip() for each in texts.split("#"))


def statements(book):
    """Return the text of each statement, with the nodes that it makes."""
    spans, made = book.program.spans(), []
    for cell, source in book.cells.items():
        lines = source.splitlines(keepends=True)
        masked = re.sub(r"(?m)^%.*", lambda magic: "_" * len(magic[0]), source)
        for each in ast.parse(masked).body:
            start, end = (len("".join(lines[:line])) for line in (each.lineno - 1, each.end_lineno))
            ids = {id for id, span in spans.items() if span[0] == cell and start <= span[1] < end}
            made.append((cell, ast.get_source_segment(source, each), ids))
    return made


def concerned(before, after):
    """Return the nodes that changed, and their neighbors, whose statements may name them."""
    old, new = essence(before), essence(after)
    ids = {id for id in {*old[0], *new[0]} if old[0].get(id) != new[0].get(id)}
    ids |= {id for source, _, target in old[1] ^ new[1] for id in (source, target)}
    return ids | {id for a, _, b in old[1] | new[1] if ids & {a, b} for id in (a, b)}


def edit_on_canvas(rng, book, counts):
    before, texts, code = book.flow.entries(), statements(book), book.code
    ids, choices = book.program.fresh_ids(), {}
    kind = act(rng, canvas := book.canvas())
    counts["actions"] += 1
    while True:
        try:
            plan = book.apply(canvas, choices)
            break
        except ChoiceNeeded as asked:
            choices[asked.key] = rng.choice(list(asked.options))
        except EditRefused:
            counts["refused"] += 1
            counts[f"refused {kind}"] += 1
            return
    counts["written"] += bool(plan.cells)
    wanted, shown = essence(canvas.entries()), essence(plan.entries)
    assert shown[1] == wanted[1]
    old, drawn = receivers(before), receivers(canvas.entries())
    for output, ids_now in receivers(plan.entries).items():  # a replacement takes the old place
        free = {*ids_now} - {*old.get(output, ())} if {*old.get(output, ())} - {*ids_now} else ()
        assert [i for i in ids_now if i not in free] == [i for i in drawn[output] if i not in free]
    assert shown[0].keys() == wanted[0].keys()
    if "assign" not in choices.values():
        for id, fields in wanted[0].items():  # the code may add a unique name or an order
            own = {
                k: v
                for k, v in fields.items()
                if k not in ("order", "label") and (v or k != "name")
            }
            assert shown[0][id].items() >= own.items(), book.code
        assert book.cells["c0"].startswith(re.match(r"limit = \d+", code)[0])
    assert comments(book.code) == comments(code), f"{code}\n-----\n{book.code}"
    assert not re.search(r"[0-9a-f]{16}|\bat=|\b[xy]=|omit=", book.code)
    renumbered = {id for id, new in book.program.fresh_ids().items() if ids.get(id, id) != new}
    touched = concerned(before, plan.entries) | renumbered
    for cell, text, made in texts:
        is_building = made or re.search(r">>|flow[.\[]|\.(configure|set|remove)\(|^\w+ = \w+", text)
        has_key = re.search(r"order=|flow\[", text) and (renumbered or kind != "move")
        if (made and not made & touched and not has_key) or not is_building or "for " in text:
            assert text in book.cells[cell] or "import" in text, f"{code}\n-----\n{book.code}"


def edit_code(rng, book, step):
    """Change the code as a person does: a comment needs no run, anything else does."""
    cell = rng.choice(list(book.cells)[1:])
    if rng.random() < 0.5:
        book.cells[cell] += f"\n# note {step}"
        return
    last = list(book.cells)[-1]
    nodes = [name for name in book.shell.user_ns if re.fullmatch(r"start|n\d+", name)]
    nodes = [name for name in nodes if f"{name}.remove()" not in book.code]
    nodes = [name for name in nodes if book.shell.user_ns[name].id in book.flow] or [
        "flow.inject()"
    ]
    code = statement(rng, nodes, 100 + step)
    if rng.random() < 0.5:
        book.run(f"c{len(book.cells)}", code)
    else:
        book.cells[last] += f"\n{code}"
        book.restart()
    book.check()


def check_seeds(monkeypatch, seeds, steps):
    counts = Counter()
    for seed in seeds:
        rng = random.Random(seed)
        book = Notebook(monkeypatch, *cells_of(rng))
        try:
            for step in range(steps):
                if rng.random() < 0.12:
                    edit_code(rng, book, step)
                else:
                    edit_on_canvas(rng, book, counts)
        except Exception as error:
            error.add_note(f"Seed {seed}, step {step}:\n{book.code}")
            raise
    assert counts["refused"] <= counts["actions"] // 200, counts
    assert counts["written"] >= counts["actions"] // 2, counts


@pytest.fixture(autouse=True)
def _folder(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("seed", range(4))
def test_a_fresh_execution_equals_the_canvas_after_every_step(monkeypatch, seed):
    check_seeds(monkeypatch, [seed], 10)


@pytest.mark.long
@pytest.mark.parametrize("start", todays(range(100, 400, 25)))
def test_many_seeds(monkeypatch, start):
    check_seeds(monkeypatch, range(start, start + 25), 15)
