"""The manual's page on git and CI, followed by an author, a colleague and a CI runner."""

import os
import re
import subprocess
import sys
from pathlib import Path
from urllib.parse import urlsplit

import nbformat
import psycopg
import pytest
import yaml
from nbclient import NotebookClient
from postgres_server import postgres

pytestmark = [pytest.mark.integration, pytest.mark.timeout(600), pytest.mark.exhaustive]

PAGE = Path(__file__).parents[2] / "notebooks/reference/git-and-ci.md"
WORKFLOW = ".github/workflows/sales.yml"
PASSWORD = "p@ss word/7"
DATABASES = ("sales_dev", "sales", "sales_staging")


@pytest.fixture
def server():
    with postgres() as url:
        with psycopg.connect(url, autocommit=True) as admin:
            admin.execute(f"CREATE ROLE etl LOGIN PASSWORD '{PASSWORD}'")
            for name in DATABASES:
                admin.execute(f"CREATE DATABASE {name} OWNER etl")
        yield url


def blocks_of(server):
    """Return the page's code blocks by the comment above them, with this server's address."""
    address = f"127.0.0.1:{urlsplit(server).port}"
    text = re.sub(r"(localhost|db\.example):5432", address, PAGE.read_text("utf-8"))
    blocks = {}
    for label, code in re.findall(r"^(?:<!-- (.*) -->\n)?```\w+\n((?s:.*?))^```$", text, re.M):
        blocks.setdefault(label, []).append(code)
    return blocks


def revenues(server, database):
    with psycopg.connect(server, dbname=database) as connection:
        return dict(connection.execute("SELECT region, revenue FROM totals").fetchall())


class Person:
    """A shell in a clone, with an empty home folder."""

    def __init__(self, home):
        self.folder = home / "project"
        self.folder.mkdir(parents=True)
        own = ("XDG_", "VGD_", "JUPYTER_", "GIT_", "PYTEST_")
        self.variables = {
            **{name: value for name, value in os.environ.items() if not name.startswith(own)},
            "HOME": str(home),
            "PATH": os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]]),
        }
        self.type("git config --global user.name Ada; git config --global user.email a@b.example")

    def type(self, commands, *, stdin="", code=0):
        done = subprocess.run(
            ["bash", "-euc", commands], cwd=self.folder, env=self.variables, input=stdin,
            capture_output=True, text=True, check=False,
        )  # fmt: skip
        assert done.returncode == code, f"{commands}\n{done.stdout}{done.stderr}"
        return done.stdout

    def run_notebook(self, code):
        file = self.folder / "sales.ipynb"
        notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(code, id="sales")])
        nbformat.write(notebook, file)
        client = NotebookClient(notebook, record_timing=False)
        client.execute(cwd=self.folder, env=self.variables)
        nbformat.write(notebook, file)


@pytest.mark.needs("actionlint")
def test_a_pipeline_goes_from_a_notebook_to_production(server, tmp_path):
    blocks = blocks_of(server)
    (cell,) = blocks["sales.ipynb"]
    author = Person(tmp_path / "author")
    for name in ("sample.csv", "test_sales.py", WORKFLOW):
        (author.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (author.folder / name).write_text(*blocks[name])
    author.type("git init")
    author.run_notebook(cell)
    author.type("".join(blocks[""]))
    author.type(f"actionlint {WORKFLOW}")
    assert "/sales_dev" in (author.folder / "sales.flow.json").read_text()

    author.run_notebook(cell)
    assert author.type("git diff") == ""

    author.run_notebook(cell.replace('== "paid"', '.is_in(["paid", "shipped"])'))
    changed = re.findall(r"^[-+~>] .*", author.type(*blocks["after the change"]), re.M)
    assert changed == ["~ filter rows paid"]
    assert "20 → 25" in author.type("python -m pytest test_sales.py", code=1)

    colleague = Person(tmp_path / "colleague")
    colleague.type(f"git clone {author.folder} .")
    (colleague.folder / "orders.csv").write_text("region,status,amount\neast,paid,900\n")
    colleague.type("".join(blocks["in a clone"]), stdin=PASSWORD)
    assert revenues(server, "sales_dev") == {"north": 20, "south": 7}
    assert revenues(server, "sales") == {"east": 900}

    runner = Person(tmp_path / "runner")
    runner.type(f"git clone {author.folder} .")
    job = yaml.safe_load(*blocks[WORKFLOW])["jobs"]["sales"]
    runner.variables |= dict.fromkeys(job["env"], PASSWORD)
    _install, *commands = [step["run"] for step in job["steps"] if "run" in step]
    runner.type("\n".join(commands))
    assert revenues(server, "sales_staging") == {"north": 20, "south": 7}
