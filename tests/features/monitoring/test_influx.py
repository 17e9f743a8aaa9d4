"""Requests and answers of InfluxDB 2 and 3, as their documentation has them."""

import json
from dataclasses import replace

import pytest

from vgd_kernel.features.monitoring.influx import Influx, InfluxError, check
from vgd_kernel.toolkit.net.http import HttpAnswer

SECOND = Influx("http://db:8086/", "2.0", "my bucket", org="acme", token="t0ken")
THIRD = replace(SECOND, version="3", database="plant")


def answer(status, body):
    return HttpAnswer(status, {}, body.encode(), "", [])


@pytest.mark.parametrize(
    ("server", "path", "login"),
    [
        (SECOND, "api/v2/write?bucket=my+bucket&org=acme", "Token t0ken"),
        (THIRD, "api/v3/write_lp?db=plant&precision=nanosecond", "Bearer t0ken"),
        (Influx(SECOND.url, "1.x", "d", user="u", password="p"), "write?db=d", "Basic dTpw"),
        (
            Influx(SECOND.url, "1.8-flux", "d", "week", user="u", password="p"),
            "api/v2/write?bucket=d%2Fweek",
            "Token u:p",
        ),
    ],
)
def test_each_version_has_its_own_path_and_login(server, path, login):
    call = server.write(b"m v=1 1")
    assert (call.url, call.headers["Authorization"]) == (f"http://db:8086/{path}", login)
    assert "t0ken" not in repr(server)


def test_sql_has_its_parameters_beside_it():
    call = THIRD.query("SELECT * FROM m WHERE a = $a", {"a": "x"})
    assert json.loads(call.body)["params"] == {"a": "x"}
    assert THIRD.rows(answer(200, '[{"a": "x"}]')) == [{"a": "x"}]


def test_flux_gives_typed_rows_of_all_tables():
    tables = (
        "#datatype,string,long,double,string\r\n#default,_result,,,\r\n,result,table,_value,a\r\n"
        ',,0,1.5,"x,y"\r\n\r\n#datatype,string,boolean\r\n#default,_result,\r\n,result,on\r\n,,true'
    )
    assert SECOND.rows(answer(200, tables)) == [
        {"result": "_result", "table": 0, "_value": 1.5, "a": "x,y"},
        {"result": "_result", "on": True},
    ]
    with pytest.raises(InfluxError, match="The query failed: out of memory"):
        SECOND.rows(answer(200, "#datatype,string,long\n,error,reference\n,out of memory,576"))


@pytest.mark.parametrize("server", [SECOND, THIRD])
def test_a_page_of_another_server_is_no_rows(server):
    with pytest.raises(InfluxError, match="Check the address and the version"):
        server.rows(answer(200, "<html>"))


@pytest.mark.parametrize(
    ("status", "body", "cause", "is_final"),
    [
        (401, '{"code": "unauthorized", "message": "unauthorized access"}', "the token", False),
        (400, '{"error": "partial write", "data": [{"error_message": "bad"}]}', "write: bad", True),
        (500, '{"error": "engine: cache-max-memory-size exceeded"}', "The database is full", False),
        (507, "no space left on device", "The database is full", False),
    ],
)
def test_a_refusal_says_what_to_do_and_whether_to_try_again(status, body, cause, is_final):
    with pytest.raises(InfluxError, match=cause) as refusal:
        check(answer(status, body))
    assert refusal.value.is_final is is_final
