"""Generated templates are filled, and give the results of workbooks built at full size."""

import random
import re
import subprocess
import zipfile
from pathlib import Path

import openpyxl
import pytest
from openpyxl.utils import get_column_letter
from openpyxl.workbook.defined_name import DefinedName
from openpyxl.worksheet.formula import ArrayFormula
from openpyxl.worksheet.table import Table, TableColumn
from python_calamine import CalamineWorkbook
from table_calls import written

pytestmark = pytest.mark.needs("libreoffice")

SEEDS = range(40)

# In the formulas, I is the column of items, A that of amounts, C the formula's own. The rows are
# its own (r), the one above (p) and below (n), the first (f), the last (l) and the total (t).
# A formula in braces is an array formula.
ROW_FORMULAS = [
    "{A}{r}*2",
    "{A}{r}*Front!$D$1",
    "SUM({A}${f}:{A}{r})",
    "SUM({A}{r}:{A}${l})",
    "{A}{r}/SUM({$amounts})",
    "{A}{r}/SUM(Amounts)",
    "COUNTIF({$items},{I}{r})",
    "N({C}{p})+{A}{r}",
    'IF({I}{r}="a","{A}1<&",ROW()-{f})',
    "{{MAX(IF({$items}={I}{r},{$amounts}))}}",
]
BALANCES = [("{A}{r}", "{C}{p}+{A}{r}"), (100, "{C}{p}*1.5"), (None, "{A}{r}-{A}{p}")]
SUMMARIES = [
    "SUM({S}{amounts})",
    "SUBTOTAL(109,{S}{$amounts})",
    "AVERAGE({S}{amounts})+COUNTA({S}{I}{h}:{I}{l})",
    'SUMIF({S}{items},"a",{S}{amounts})',
    'SUMPRODUCT(({S}{items}="b")*{S}{amounts})',
    'IFERROR(VLOOKUP("c",{S}{I}{f}:{A}{l},2,0),0)',
    "MAX(Amounts)-{S}{A}{f}",
    '{{SUM(IF({S}{items}<>"a",{S}{amounts}))}}',
]


class Design:
    """The random choices of a workbook, which can be built with any rows."""

    def __init__(self, seed):
        rng = random.Random(seed)
        self.samples, self.rows = (
            [(rng.choice("abc"), rng.randint(1, 99)) for _ in range(count)]
            for count in (rng.choice([1, 1, 2, 3, 4]), rng.choice([1, 2, 3, 5, 9, 20]))
        )
        self.title = rng.choice(["Data", "P&L '24"])
        self.left, self.top = rng.randint(1, 3), rng.randint(1, 4)
        self.gap = rng.choice([None, 0, 0, 1, 3])
        self.has_table, self.has_side, self.is_shared = (rng.random() < 0.35 for _ in range(3))
        self.columns = [(x, x) for x in rng.sample(ROW_FORMULAS, rng.randint(0, 4))]
        if len(self.samples) > 1:
            self.columns += rng.sample(BALANCES, rng.randint(0, 2))
        if self.gap is not None and rng.random() < 0.5:
            self.columns.append(("{A}{r}/{A}${t}",) * 2)
        self.has_block = rng.random() < 0.2
        self.summaries = rng.sample(SUMMARIES, 4)
        self.history = rng.choice(["once", "once", "again", "appended", "saved and appended"])

    def build(self, path, rows):
        book = openpyxl.Workbook()
        front, sheet = book.active, book.create_sheet(self.title)
        front.title, front["D1"] = "Front", 3
        first, last = self.top + 1, self.top + len(rows)
        item, amount = map(get_column_letter, (self.left, self.left + 1))
        names = {"I": item, "A": amount, "h": self.top, "f": first, "l": last}
        names["t"] = total = last + 1 + (self.gap or 0)
        for name, letter in {"items": item, "amounts": amount}.items():
            for mark in ("", "$"):  # Excel writes a range of one cell without a colon
                ends = dict.fromkeys(f"{mark}{letter}{mark}{row}" for row in (first, last))
                names[mark + name] = ":".join(ends)
        prefix = "'" + self.title.replace("'", "''") + "'!"
        book.defined_names["Amounts"] = DefinedName("Amounts", attr_text=prefix + names["$amounts"])

        def put(target, row, column, formula, area=""):
            cell = target.cell(row, column)
            if isinstance(formula, str):
                own = {"r": row, "p": row - 1, "C": cell.column_letter}
                text = formula.format(**names, **own, S=prefix * (target is front))
                is_array = text.startswith("{")
                area = area or cell.coordinate
                formula = ArrayFormula(area, f"={text[1:-1]}") if is_array else f"={text}"
            cell.value = formula

        headings = ["item", "amount", *(f"extra {x}" for x in range(len(self.columns)))]
        headings += ["block"] * self.has_block
        right = self.left + len(headings) - 1
        for row, cells in enumerate([headings, *rows], self.top):
            for column, value in enumerate(cells, self.left):
                sheet.cell(row, column, value)
            for column, formulas in enumerate(self.columns if row >= first else (), self.left + 2):
                put(sheet, row, column, formulas[row > first])
        end = get_column_letter(right)
        if self.has_block:
            put(sheet, first, right, "{{{A}{f}:{A}{l}*3}}", f"{end}{first}:{end}{last}")
        for row, formula in enumerate(self.summaries):
            put(front, 2 * row + 1, 1, formula)
            if self.has_side:
                put(sheet, first + 2 * row, right + 2, formula)
        closing = "{S}{A}{l}" if len(self.samples) > 1 else "{S}{A}{f}"
        put(front, 5, 2, closing)
        if self.top > 2:
            put(sheet, 1, self.left + 1, closing)
        if self.gap is not None:
            put(front, 6, 2, "{S}{A}{t}")  # it may look as if the cell above were filled down
            sheet.cell(total, self.left, "Total")
            put(sheet, total, self.left + 1, "SUM({amounts})")
            put(sheet, total + 1, self.left + 1, "{A}{t}*0.2")
            put(sheet, total + 3, self.left, self.summaries[0])
            put(front, 1, 2, "{S}{A}{t}+SUM({S}{A}{t}:{A}" + f"{total + 1})")
        if self.has_table:
            has_total = self.gap == 0
            table = Table(displayName="Sales", ref=f"{item}{self.top}:{end}{last + has_total}")
            table.totalsRowCount = int(has_total)
            table.tableColumns = [
                TableColumn(id=x, name=name) for x, name in enumerate(headings, 1)
            ]
            sheet.add_table(table)
            put(front, 3, 2, "SUM(Sales[amount])")
        book.save(path)

    def share_formulas(self, path):
        """Store each filled column as Excel does, with the text only in its first cell."""
        with zipfile.ZipFile(path) as archive:
            parts = {name: archive.read(name).decode() for name in archive.namelist()}
        xml, last = parts["xl/worksheets/sheet2.xml"], self.top + len(self.samples)
        for index, (opening, formula) in enumerate(self.columns):
            letter, first = (
                get_column_letter(self.left + 2 + index),
                self.top + 1 + (opening != formula),
            )
            if last == self.top + 1 or re.match(r"\{\{", formula):
                continue
            shared = f'<f t="shared" si="{index}"'
            cell = f'<c r="{letter}{first}">'
            xml = xml.replace(f"{cell}<f>", f'{cell}{shared} ref="{letter}{first}:{letter}{last}">')
            for row in range(first + 1, last + 1):
                xml, count = re.subn(f'(<c r="{letter}{row}">)<f>[^<]*</f>', rf"\1{shared}/>", xml)
                assert count == 1
        with zipfile.ZipFile(path, "w") as archive:
            for name, text in (parts | {"xl/worksheets/sheet2.xml": xml}).items():
                archive.writestr(name, text)

    def fill(self, template, path):
        """Write the rows, and return those that the workbook then has."""

        def write(rows, **style):
            columns = {"amount": [x for _, x in rows], "item": [x for x, _ in rows]}
            assert written(path, columns, sheet=self.title, template=template, **style) == []

        if self.history == "again":
            write(self.rows[:1] if len(self.rows) % 2 else self.rows * 2)
        write(self.rows + self.samples if "appended" in self.history else self.rows)
        if "saved" in self.history:
            with zipfile.ZipFile(path, "a") as archive:
                archive.comment = b""
        if "appended" not in self.history:
            return self.rows
        write(self.rows, appends=True)
        return self.rows + self.samples + self.rows


@pytest.fixture(scope="module")
def calculated(tmp_path_factory):
    """Return a folder with each filled and each full workbook, as LibreOffice has saved them."""
    folder = tmp_path_factory.mktemp("templates")
    for seed in SEEDS:
        design, template = Design(seed), str(folder / "template.xlsx")
        design.build(template, design.samples)
        if design.is_shared:
            design.share_formulas(template)
        rows = design.fill(template, str(folder / f"{seed}-filled.xlsx"))
        design.build(folder / f"{seed}-full.xlsx", rows)
    command = ["soffice", f"-env:UserInstallation={(folder / 'profile').as_uri()}", "--headless"]
    command += ["--convert-to", "xlsx", "--outdir", "calculated"]
    names = [path.name for path in folder.glob("*-f*.xlsx")]
    subprocess.run([*command, *names], cwd=folder, check=True, capture_output=True)
    return folder / "calculated"


def results(path: Path):
    with CalamineWorkbook.from_path(path) as book:
        return {
            (title, row, column): value
            for title in book.sheet_names
            for sheet in [book.get_sheet_by_name(title, load_merged_cells=False)]
            for row, cells in enumerate(sheet.to_python(False), 1)
            for column, value in enumerate(cells, 1)
            if value != ""
        }


def test_a_filled_template_gives_the_results_of_the_workbook_at_full_size(calculated):
    for seed in SEEDS:
        expected = results(calculated / f"{seed}-full.xlsx")
        assert all(isinstance(expected["Front", row, 1], float) for row in (1, 3, 5, 7)), seed
        assert results(calculated / f"{seed}-filled.xlsx") == expected, vars(Design(seed))
