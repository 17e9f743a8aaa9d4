"""Watched code does what it does without being watched."""

import contextlib
import io
import linecache
import subprocess
import sys
import textwrap
import traceback
import warnings
from pathlib import Path

import pytest

from vgd_kernel.features.tables.watching.recording import recorder
from vgd_kernel.features.tables.watching.recording.programs import run_script

START = """\
import numpy as np
import pandas as pd
df = pd.DataFrame({"k": ["a", "b", None, "a"], "x": [1, 2, 3, 4], "y": [0.5, None, 1.5, 2.5]})
"""

PROGRAMS = {
    "in place": "df.dropna(inplace=True)\nprint(df.sort_values('x', inplace=True), df.pop('y'))",
    "in place on a column": "df['y'].fillna(0, inplace=True)\ndf.y.replace(0.5, 9, inplace=True)",
    "loc": "df.loc[df.x > 2, 'y'] = 0\ndf.loc[9] = ['z', 1, 2]\ndf.iloc[0, 1] += 5",
    "query": "limit = 2\nprint(df.query('x > @limit'), df.eval('x + @limit'), pd.eval('df.x * 2'))",
    "chained assignment": (
        "df['x'][0] = 9\ndf[df.x > 2]['y'] = 0\ndf['y'][df.x > 3] = 7\ndf['x'].iloc[1] = 8\n"
        "df[df.x > 2].loc[:, 'y'] = 1\ndf.x[2] += 1"
    ),
    "a part of a table": (
        "part = df[df.x > 1]\npart['z'] = 1\ndf = df[df.x > 1]\ndf['z'] = 2\n"
        "top = df.iloc[:2]\ntop.iloc[0, 1] = 50\ncolumn = df['x']\ncolumn.iloc[1] = 60"
    ),
    "sample": "np.random.seed(1)\nprint(df.sample(2).sample(1), np.random.random())",
    "an array that was taken": (
        "view = df['x'].to_numpy()\ndf.loc[0, 'x'] = 9\nprint(view)\n"
        "texts = df['k'].array\ndf.loc[0, 'k'] = 'z'\nprint(texts)"
    ),
    "an array that was given": (
        "array = np.zeros((2, 2))\ndf = pd.DataFrame(array, copy=False)\n"
        "df.iloc[0, 0] = 1\narray[1, 1] = 2\nprint(array)"
    ),
    "an array from a function": (
        "def take():\n    return df['y'].values\nview = take()\ndf.loc[0, 'y'] = 9\nprint(view)"
    ),
    "an array in a loop": (
        "for row in range(2):\n    view = df['x'].values\n    df.loc[row, 'x'] = 9\n    print(view)"
    ),
    "an array within a function": (
        "def carry(table):\n    view = table['x'].to_numpy()\n    for row in range(1, 4):\n"
        "        table.loc[row, 'x'] = view[row - 1] * 3\ndf.pipe(carry)"
    ),
    "writing into an array": "df['x'].array[0] = 9\ndf['x'].values[1] = 8",
    "an error in a chain": "(df\n  .dropna()\n  .groupby('nothing')\n  .sum())",
    "an error on one line": "é = df.dropna()['nothing'].sum() + 1",
    "an error of a module's function": "(pd\n  .read_csv('nothing.csv')\n  .head())",
    "an error in an assignment": "df['z'] = [1, 2]",
    "an error in an operator": "df['z'] = (df.x +\n  [1, 2])",
    "an error in a condition": "if df.x > 1:\n    pass",
    "an error in a loop": "for name in ['x', 'nothing']:\n    df[name] += 1",
    "an error in unpacking": "a, b = df.shape[0]",
    "an unknown name": "nothing.merge(df)",
    "a caught error": "try:\n    df.drop(columns='z')\nexcept KeyError as error:\n    print(error)",
    "a misplaced star": "a = *df",
    "warnings of the compiler": "print(len(df) is 4)\nif False:\n    [1, 2](3)\n    [1][0, 1]",
    "a warning on a later line": "(df\n  .assign(z=np.log(df.x - 1))\n  .k.str.contains('(a)'))",
    "a warning that is shown once": (
        "import warnings\ndef warn():\n    warnings.warn('once')\nwarn()\n"
        "df['z'] = df.k.map({'a': 1})\nwarn()"
    ),
    "callables and iterators": (
        "def show(x):\n    print(x)\n    return x\n"
        "df = pd.concat(show(each) for each in [df]).assign(z=lambda d: d.x.map(show))\n"
        "print(*iter([1, 2]), **{'sep': '-'})"
    ),
    "the lifetime of objects": (
        "import weakref\nreference = weakref.ref(df)\ndf = df.head()\nprint(reference())\n"
        "df.to_csv(open('out.csv', 'w'))\nprint(open('out.csv').read())"
    ),
    "objects that notice being looked at": (
        "class Nosy:\n    def __getattribute__(self, name):\n        print(name)\n"
        "    def __eq__(self, other):\n        print('compared')\n"
        "nosy = Nosy()\nboth = [nosy, df]\nstr(both[1])"
    ),
    "a warning of the compiler in a loop": (
        "for n in range(2):\n    print(n is 1)\nprint([n is 1 for n in range(2)])"
    ),
    "loops": (
        "for n in {8, 0, 16, 24}:\n    if n == 8:\n        continue\n    print(n)\nelse:\n"
        "    print()\n"
        "while (n := n + 1) < 300:\n    if n == 250:\n        break\nprint(n, {n: n for n in 'ab'})"
    ),
    "an error in a late turn": "for n in range(200):\n    df.shape[n // 75]",
    "an error in a comprehension": "[(df\n  .head()\n  .drop(columns=c)) for c in 'xz']",
    "the rows of a table that changes": (
        "for at, row in df.iterrows():\n    df.loc[3, 'x'] += row.x\n"
        "for value in df['y'].values:\n    df.loc[3, 'y'] = 9\n    print(value)"
    ),
    "classes": (
        "class A:\n    def __init__(self, t):\n        self.t = t.copy()\n"
        "class B(A):\n    def __init__(self):\n        super().__init__(df)\n        self.__add()\n"
        "    def __add(self):\n        self.t['z'] = __class__.__name__\nprint(B().t)"
    ),
    "closures and globals": (
        "def counter():\n    n = 0\n    def count():\n        for _ in 'ab':\n"
        "            nonlocal n\n            global df\n            n += 1\n"
        "            df = df[1:]\n"
        "        return n, sorted(locals())\n    return count\nprint(counter()())"
    ),
    "generators": (
        "def parts():\n    try:\n        for n in range(3):\n"
        "            print((yield df.head(n)))\n"
        "    finally:\n        print('closed')\nsome = parts()\nnext(some)\nsome.send(1)\n"
        "del some\n"
        "other = parts()\nnext(other)\nother.throw(KeyError('k'))"
    ),
    "coroutines": (
        "import asyncio\nasync def top(n):\n    await asyncio.sleep(0)\n    return df.head(n)\n"
        "async def both():\n    return await asyncio.gather(top(1), top(2))\n"
        "print(asyncio.run(both()))"
    ),
    "threads": (
        "from concurrent.futures import ThreadPoolExecutor\n"
        "def parts():\n    for n in range(4):\n        yield df.head(n)\nsome = parts()\n"
        "with ThreadPoolExecutor(1) as pool:\n"
        "    print(next(some), pool.submit(next, some).result())\n"
        "    print(next(some), [pool.submit(list, each).result() for each in (some, parts())])"
    ),
    "the code that a library gets": (
        "import cloudpickle, functools\ndef f(*args):\n    return args, is_own(f)\n"
        "is_own = lambda f: b'taps' not in cloudpickle.dumps(f.__code__)\n"
        "print(f(is_own(f)), f(*(is_own(f) for _ in 'a')))\n"
        "def g():\n    yield\ncached = functools.cache(f)\n"
        "print(g() and is_own(g), cached(), cached(), is_own(f))\n"
        "try:\n    f(wrong=1)\nexcept TypeError as error:\n    assert is_own(f), error"
    ),
    "recursion": "def fib(n):\n    return n if n < 2 else fib(n - 1) + fib(n - 2)\nprint(fib(18))",
    "a chained error": (
        "def f():\n    try:\n        return df['z']\n    except KeyError as error:\n"
        "        raise ValueError(len(df)) from error\nf()"
    ),
    "names": "print(sorted(name for name in globals() if not name.startswith('__')), __name__)",
}


def run_plainly(path):
    try:
        code = compile(path.read_text(), str(path), "exec")
        exec(code, {"__name__": "__main__"})
    except Exception as error:  # noqa: BLE001 - it is compared
        return error.with_traceback(error.__traceback__.tb_next)


def run_watched(path):
    recording = run_script(path)
    assert recording.fault is None
    assert not recording.steps or recording.steps[0].operation.name == "DataFrame"
    assert recording.steps or isinstance(recording.error, SyntaxError)
    return recording.error


def outcome(run, path):
    with (
        contextlib.redirect_stdout(io.StringIO()) as output,
        warnings.catch_warnings(record=True) as caught,
    ):
        warnings.simplefilter("default")
        error = run(path)
    shown = [(each.category, each.filename, each.lineno) for each in caught]
    return output.getvalue(), shown, error and traceback.format_exception(error)


@pytest.mark.usefixtures("in_empty_folder")
@pytest.mark.parametrize("name", PROGRAMS)
def test_output_warnings_and_tracebacks_are_the_same(name):
    path = Path("script.py").absolute()
    path.write_text(f"{START}{PROGRAMS[name]}\nprint(df)\n")
    linecache.clearcache()
    assert outcome(run_watched, path) == outcome(run_plainly, path)


@pytest.mark.usefixtures("in_empty_folder")
@pytest.mark.exhaustive_after(5)
@pytest.mark.parametrize("name", PROGRAMS)
def test_they_are_the_same_within_a_function(name):
    imports, table = START.split("df = ")
    code = f"df = {table}{PROGRAMS[name]}\nprint(df)\n".replace("global df", "nonlocal df")
    path = Path("script.py").absolute()
    path.write_text(f"{imports}def main():\n{textwrap.indent(code, '    ')}main()\n")
    linecache.clearcache()
    assert outcome(run_watched, path) == outcome(run_plainly, path)


@pytest.mark.starts("python")
def test_a_script_sees_what_python_gives_it(tmp_path):
    (tmp_path / "beside.py").write_text("")
    script = tmp_path / "script.py"
    script.write_text(
        '"""The docstring."""\nfrom __future__ import annotations\nimport sys, beside, __main__\n'
        "out = open(sys.argv[1], 'w')\ndef keep(): pass\n"
        "print(sorted(globals()), __doc__, __file__, sys.argv, sys.path[0], file=out)\n"
        "print(__main__.keep is keep, file=out)\nsys.exit(3)\n"
    )
    out = tmp_path / "out.txt"
    assert subprocess.run([sys.executable, script, out], check=False).returncode == 3
    expected = out.read_text()
    main, argv = sys.modules["__main__"], sys.argv
    recording = run_script(script, [str(out)])
    assert (recording.error.code, out.read_text()) == (3, expected)
    assert (sys.modules["__main__"], sys.argv) == (main, argv)
    del sys.modules["beside"]
    recording.error.__traceback__.tb_frame.f_globals["out"].close()


def test_a_fault_ends_the_recording_and_not_the_code(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(recorder, "conversion_of", lambda *args: 1 / 0)
    (tmp_path / "script.py").write_text(f"{START}print(len(df.dropna()))")
    recording = run_script(tmp_path / "script.py")
    assert capsys.readouterr() == ("2\n", "")
    assert (recording.error, recording.is_active) == (None, False)
    assert recording.fault == "ZeroDivisionError: division by zero"
