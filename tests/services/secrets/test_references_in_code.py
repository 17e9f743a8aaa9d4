"""A reference in a string literal gives the code the stored value, and problems do not show it."""

import json
import sqlite3
from contextlib import closing
from urllib.parse import parse_qs, unquote, urlsplit

import pytest

from vgd_kernel.features.hub.routes.plain_secrets import _moved
from vgd_kernel.model.errors import NodeConfigError
from vgd_kernel.model.registry import installed
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.secrets.intake import EXACT, Intake
from vgd_kernel.toolkit.js.mustache import compile_template
from vgd_kernel.toolkit.security.redaction import redact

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
        return store.inject([{"id": "n", "type": type, **fields}])[0]

    return fill


@pytest.mark.exhaustive_after(2)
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


@pytest.mark.exhaustive_after(2)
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


ENTERED = [*VALUES, "Zq7+a/b&c==#@:?%41 ;", "Zq7{{x}}\t{"]


@pytest.fixture
def entered(tmp_path):
    def fill(value, type, **fields):
        store = SecretStore(tmp_path, installed())
        store.set("pw", {"value": value, EXACT: "1"})
        entry = json.loads(json.dumps(fields).replace("REF", "${secret:pw}"))
        return store.inject([{"id": "n", "type": type, **entry}])[0]

    return fill


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize("value", ENTERED)
def test_an_entered_value_arrives_from_a_url(entered, value):
    url = "http://ada:REF@plant/a?key=REF&again=REF&page=2"
    filled_url, names = entered(value, "http request", url=url)["url"], {}
    assert unquote(urlsplit(filled_url).password) == value
    assert parse_qs(urlsplit(filled_url).query) == {"key": [value], "again": [value], "page": ["2"]}
    assert "Zq7" not in redact(filled_url)
    exec(entered(value, "python", code=f"url = '{url}'; header = 'REF'")["code"], names)
    assert (names["url"], names["header"]) == (filled_url, value)


@pytest.mark.parametrize(
    ("url", "value", "expected"),
    [
        ("REF", "http://plant/a?b=c&d=e", "http://plant/a?b=c&d=e"),
        ("http://plant:REF/a?to=a@b", "1880/v1", "http://plant:1880/v1/a?to=a@b"),
        ("http://plant/REF", "hooks/T1/a#b", "http://plant/hooks/T1/a%23b"),
        ("${BASE}/a?sig=REF", "a%2bb%3D", "${BASE}/a?sig=a%2bb%3D"),
        ("jdbc:sqlserver://plant;password=REF", "a&b", "jdbc:sqlserver://plant;password=a&b"),
    ],
)
def test_parts_of_urls_that_are_not_encoded(entered, url, value, expected):
    assert entered(value, "http request", url=url)["url"] == expected


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize("value", ENTERED)
def test_an_entered_value_arrives_from_sql_templates_and_typed_json(entered, value):
    query = entered(value, "sql", query="/* it's */ SELECT 'a''REF', 'REF'")["query"]
    with closing(sqlite3.connect(":memory:")) as database:
        assert database.execute(query).fetchone() == (f"a'{value}", value)

    def rendered(template):
        text = entered(value, "template", template=template)["template"]
        return compile_template(text, lambda _: "")({"payload": 1})

    assert rendered("a REF{{payload}}") == f"a {value}1"
    assert json.loads(rendered('{"a": "REF", "b": {{payload}} }')) == {"a": value, "b": 1}
    rules = [{"to": '"REF"', "tot": "json"}, {"to": '"REF"', "tot": "str"}]
    typed, text = entered(value, "change", rules=rules)["rules"]
    assert (json.loads(typed["to"]), text["to"]) == (value, f'"{value}"')


def test_text_that_was_cut_out_of_a_url_is_put_back_as_written(tmp_path):
    store = SecretStore(tmp_path, installed())
    flow = [{"id": "n", "type": "http request", "url": "http://a:b%40c!@d/?api_key=Zq7+a/b%3D="}]
    assert "Zq7" not in str(taken := store.extract(flow, "a"))
    assert store.inject(taken) == flow
