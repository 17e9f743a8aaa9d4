"""Viewers get no header value, query value or notification path, unless it is harmless."""

import base64
import html
import json
import pprint
import re

import nbformat
import pandas as pd
import pytest
from nbformat.v4 import new_code_cell, new_notebook
from plain_values import PLAIN, typed_everywhere
from vgd_server.viewers import HiddenFileError, Mask

from vgd_kernel.features.hub.extension import code_in, steps_of
from vgd_kernel.model.security.hidden_values import likely_secrets, map_values, masked_value

HEADER = {"keyType": "other", "keyValue": "Tenant", "valueType": "other"}


@pytest.mark.parametrize(
    "data",
    [
        {"headers": [HEADER | {"valueValue": "abc"}]},
        {"headers": [HEADER | {"keyType": "Accept", "keyValue": "", "valueValue": "abc"}]},
        {"msg": {"headers": {"$vgd": "object", "size": 9, "start": {"Tenant": "abc"}}}},
        {"req": {"query": {"page": "abc"}, "rawHeaders": ["abc"], "cookies": {"sid": "abc"}}},
        {"rules": [{"p": "headers['Tenant']", "to": "abc", "tot": "str"}]},
        {"rules": [{"p": "headers", "to": '{"Tenant": "abc" & payload}', "tot": "jsonata"}]},
        {"pin": {"json": '[[{"headers": {"Tenant": "abc"}}]]'}},
        {"parameters": {"db_password": "abc", "login": {"token": ["abc"]}}},
        {"parameters": {"zugang": "abc17zugang8EfK2m9"}},
        {"parameters": [{"p": "api_key", "v": "abc", "vt": "str"}]},
        {"notify": [{"to": "https://chat.example/T0/abc"}]},
        {"undelivered": {"https://chat.example/abc": "https://chat.example/abc refused it"}},
        {"source": ["get(url, headers={\n", "  'Tenant': 'abc'},\n", "  params=dict(a='abc'))"]},
        "Max retries exceeded with url: /b?appid=abc&code=abc (refused)",
        "https://plant.example/feed?abc",
        "client_secret=abc&grant_type=client_credentials",
        "<login><password>abc</password></login>",
        '--- cell 9: VENDOR = "abc84viaVariable9"',
        'url = base + "&sid=abc"; msg.headers.Tenant = "abc"; r.setHeader("Tenant", "abc")',
        "curl -H 'Tenant: abc' https://plant.example/hooks/abc",
        "<pre>{&#39;headers&#39;: {&#39;Tenant&#39;: &#39;abc&#39;}} /a?page=1&amp;b=abc</pre>",
    ],
)
def test_a_value_is_hidden_by_its_place(data):
    masked = json.dumps(map_values(data, masked_value))
    assert "abc" not in masked
    assert "[secret]" in masked


@pytest.mark.parametrize(
    "data",
    [
        {"headers": {"Content-Type": "application/json; charset=utf-8", "content-length": 20}},
        {"headers": {"Authorization": "Bearer ${secret:a-0b1c}", "Tenant": "${TENANT}"}},
        {"headers": [HEADER | {"valueType": "msg", "valueValue": "tenant"}]},
        {"url": "https://plant.example/a/b?page=2&format=json&q={{payload}}&all=true"},
        {"nodes": {"query": {"received": 1, "status": {"fill": "green"}}, "token": ["main"]}},
        {"code": "get('/a?from=2026-01-01', params={'p':password,'w':w})"},
        {"metrics": {"headers": {"rate": 0.5}}},
        {"query": "select * from t where a = ?", "parameters": {"region": "north", "days": 7}},
        {"notify": [{"to": "mailto:ada@plant.example"}, {"to": "flow:pumps/in"}]},
        {"payload": '{"a":1.50}', "start": [1, 2, 300], "tokenType": "msg", "token": "login.token"},
    ],
)
def test_harmless_values_stay(data):
    assert map_values(data, masked_value) == data


def test_a_sentence_keeps_its_period():
    assert (
        masked_value("", "Cannot get /a?w=a.b. Try again.")
        == "Cannot get /a?w=[secret]. Try again."
    )


def test_the_sources_of_header_and_query_values_are_likely_secrets():
    values = {"TENANT": "zq02header", "APP": "zq03query", "TOPIC": "zq04topic"}
    header = {"keyType": "other", "keyValue": "X-Env", "valueValue": "${TENANT}"}
    flow = [
        {"type": "tab", "env": [{"name": k, "value": v, "type": "str"} for k, v in values.items()]},
        {"type": "change", "rules": [{"p": "payload", "to": '{"app": "zq05body"}', "tot": "json"}]},
        {"type": "http request", "url": "/${TOPIC}?a=${APP}", "headers": [header]},
    ]
    assert likely_secrets(flow) == {"zq02header": "TENANT", "zq03query": "APP"}
    flow[-1]["paytoqs"] = "query"
    assert likely_secrets(flow)["zq05body"] == "app"


def test_words_and_dates_are_no_likely_secrets():
    url = "/a?state=succeeded&from=2026-01-01&lat=52.520008&q=New+Amsterdam&sid=4f9a1c77"
    assert likely_secrets(url) == {"4f9a1c77": "sid"}


def test_a_passphrase_is_hidden_where_output_repeats_wraps_or_misreads_it():
    phrase = "apple banana cherry damson elder figtree grape hazel iris juniper kiwi lemon"
    headers = {"X-Tenant": "tnt-lowercase-zebra", "X-Supplier": "Sup1old/Kéy88"}
    (mask := Mask()).learn([{"headers": headers | {"X-Recovery": phrase}}])
    assert mask.known("tnt-lowercase-zebra Sup1old/KÃ©y88") == "[secret] [secret]"
    text = pprint.pformat({"settings": {"recovery": phrase}})
    for page in (text, html.escape(text)):
        assert "kiwi" not in mask.known(page)


def test_header_values_are_likely_secrets_even_if_they_look_like_words():
    values = {"A": "fromarow", "B": "fromcode", "C": "Env7PartnerKq81Zx", "D": "ordinary"}
    rows = [{"keyValue": "X-A", "valueValue": "A", "valueType": "env"}]
    flow = [
        {"type": "tab", "env": [{"name": k, "value": v, "type": "str"} for k, v in values.items()]},
        {"type": "function", "func": 'msg.headers = {"X-B": env.get("B"), "X-C": "walrushorn"}'},
        {"type": "http request", "url": "/?a=kqzvhwpxjtrm&b=temperature", "headers": rows},
    ]
    assert set(likely_secrets(flow)) >= {"Env7PartnerKq81Zx", "walrushorn", "kqzvhwpxjtrm"}
    assert not likely_secrets(flow).keys() & {"ordinary", "temperature"}
    assert likely_secrets(flow).keys() >= {"fromarow", "fromcode"}


def test_the_values_of_rules_and_cookie_jars_are_likely_secrets():
    rules = [
        {"p": "kd", "to": "zq56kunde44", "tot": "str"},
        {"p": "other", "to": "Zq56Kunde4471aXk", "tot": "str"},
        {"p": "topic", "to": "plant7/line2", "tot": "str"},
        {"p": "headers", "to": '{"X-Filiale": "zq53jsonata7712", "N": $n}', "tot": "jsonata"},
    ]
    flow = [{"rules": rules}, {"url": "/g/{{topic}}?kd={{kd}}"}, "s.cookies.set('a', 'zq72jar99')"]
    secrets = likely_secrets(flow).keys()
    assert secrets >= {"zq56kunde44", "Zq56Kunde4471aXk", "zq53jsonata7712", "zq72jar99"}
    assert not secrets & {"plant7/line2", "X-Filiale"}


def test_each_cookie_of_a_header_is_hidden():
    (mask := Mask()).learn([{"headers": "sid=Kq81Zx77a; csrf=Pw42Lm90b"}])
    assert mask.known("csrf=Pw42Lm90b; sid=Kq81Zx77a") == "csrf=[secret]; sid=[secret]"


def test_no_field_of_any_node_type_shows_a_query_value_or_a_header():
    entries = typed_everywhere()
    assert json.dumps(entries).count(PLAIN) > 500
    assert re.findall(rf"{PLAIN}\w+", json.dumps(map_values(entries, masked_value))) == []


def test_a_downloaded_flow_hides_the_query_in_a_name():
    flow = json.dumps([{"id": "a", "type": "http request", "name": f"/a?who={PLAIN}"}])
    file = {"content": base64.b64encode(flow.encode()).decode()}
    masked = json.loads(Mask().content(json.dumps(file).encode()))
    assert json.loads(base64.b64decode(masked["content"]))[0]["name"] == "/a?who=[secret]"


def test_a_secret_in_code_is_listed_under_its_own_name():
    code = 'api_key = "c0deFunc99KeyZz1"\nconnect("mysql://ada:tiger@plant")'
    assert likely_secrets(code) == {"c0deFunc99KeyZz1": "api_key", "tiger": "a password or key"}


@pytest.mark.parametrize(
    "secret", ['Wq02/ware+house=&"x\\y', "Wq03grüße'ключ/7", "Wq96a&b<c/d+e77"]
)
def test_a_secret_is_hidden_however_data_quotes_it(secret):
    (mask := Mask()).learn([{"password": secret}])
    frame, body = pd.DataFrame({"v": [secret]}), json.dumps({"v": secret})
    for text in (frame.to_csv(), frame.to_json(), json.dumps([body]), repr([body])):
        for page in (text, html.escape(text), html.escape(html.escape(text, quote=False))):
            assert b"Wq" not in mask.content(f"cell: {page}".encode()), page
    for encoding in ("utf-16", "utf-16-be"):
        with pytest.raises(HiddenFileError):
            mask.content(frame.to_csv().encode(encoding))


def test_the_modules_of_a_notebook_are_searched_for_secrets(tmp_path):
    (tmp_path / "helper.py").write_text('API_KEY = "Wq83helperKey55"')
    text = nbformat.writes(new_notebook(cells=[new_code_cell("import helper")]))
    (module,) = steps_of(tmp_path / "a.ipynb", text, tmp_path)
    assert list(likely_secrets(code_in(module))) == ["Wq83helperKey55"]
