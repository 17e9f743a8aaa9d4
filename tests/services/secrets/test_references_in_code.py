"""A reference in a string literal gives the code the stored value, and problems do not show it."""

import json

import pytest

from vgd_kernel.features.hub.routes.plain_secrets import _moved
from vgd_kernel.model.errors import NodeConfigError
from vgd_kernel.model.registry import installed
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.secrets.intake import Intake

VALUES = [
    'Zq7NEW"pw\\n$x{1}',
    "Zq7NEW\\tpw\\\\x9\\",
    "Zq7it's\r\nlong",
    "Zq7'''\"\"\"ü",
    "Zq7plain&1",
]


@pytest.fixture
def filled(tmp_path):
    def fill(value, type, **fields):
        store = SecretStore(tmp_path, installed())
        store.set("pw", {"value": value})
        return store.give([{"id": "n", "type": type, **fields}])[0]

    return fill


@pytest.mark.parametrize("value", VALUES)
def test_python_and_json_get_the_value(filled, value):
    literals = [
        f"{prefix}{quote}${{secret:pw}}{quote}"
        for prefix in ("", "r", "f", "Rf")
        for quote in ("'", '"', "'''", '"""')
    ]
    code, names = f"# it's\nall = ['#', {', '.join(literals)}]", {}
    entry = filled(value, "python", code=code, name="${secret:pw}")
    exec(entry["code"], names)
    assert names["all"] == ["#", *[value] * 16]
    assert entry["name"] == value
    assert filled(value, "function", func=code, language="python")["func"] == entry["code"]
    options = filled(value, "chat model", options='{"key": "${secret:pw}"}')["options"]
    assert json.loads(options) == {"key": value}


def test_javascript_gets_the_value(filled):
    code = "/* ' */ f(/'/, '@', \"@\", `\n@`) // '".replace("@", "${secret:pw}")
    assert filled("'\"`\\${", "function", func=code)["func"] == (
        r"""/* ' */ f(/'/, '\'"`\\${', "'\"`\\${", `""" + "\n" + r"""'"\`\\\${`) // '"""
    )


def test_a_plain_value_and_one_outside_a_literal_are_pasted(filled):
    code = "a = r'${secret:pw}'; b = ${secret:pw}  # ${secret:pw}"
    assert filled("[4711]", "python", code=code)["code"] == code.replace("${secret:pw}", "[4711]")


@pytest.mark.parametrize("value", VALUES)
@pytest.mark.parametrize("quote", ["'", '"'])
@pytest.mark.parametrize("indent", [0, 100])
def test_a_problem_shows_no_stored_secret(filled, value, quote, indent):
    entry = filled(value, "python", code=f"x ={' ' * indent}{quote}${{secret:pw}}{quote} oops")
    with pytest.raises(NodeConfigError) as caught:
        installed().get("python").parse(entry)
    (problem,) = caught.value.problems
    assert "[secret]" in str(problem)
    assert "Zq7" not in str(problem.to_json())


def test_a_secret_that_is_written_with_escapes_stays_in_the_code():
    code = 'db_password = "Zq7a\\\\b9RrT4"\nAPI_TOKEN = "Zq7code9RrT4wYx6Lm"'
    (row,) = _moved([{"id": "n", "type": "python", "code": code}], "", Intake({}, "", installed()))
    assert row["code"].startswith('db_password = "Zq7a\\\\b9RrT4"\nAPI_TOKEN = "${secret:')
