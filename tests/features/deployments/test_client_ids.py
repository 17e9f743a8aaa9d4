"""A deploy reports MQTT connections that share a client id."""

import pytest
from ports import closed_port
from servers import run_platform

from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = pytest.mark.asyncio


def flow(port, client_id, *, out_at="edge"):
    def node(id, type, site):
        place = {"placement": {"labels": {"site": site}}}
        fields = {"broker": "b", "topic": id, "x": 0, "y": 0, "wires": []}
        return {"id": id, "type": type, "z": "t", "vgd": place, **fields}

    broker = {"id": "b", "type": "mqtt-broker", "broker": "127.0.0.1", "port": port}
    return [
        {"id": "t", "type": "tab"},
        {**broker, "clientid": client_id},
        node("in", "mqtt in", "edge"),
        node("out", "mqtt out", out_at),
    ]


async def test_replicas_partitions_and_deployments_with_one_client_id_are_reported(tmp_path):
    port = closed_port()
    async with run_platform(tmp_path, cluster={"workers": 0}) as platform:
        put = platform.deployments.put
        assert "warnings" not in await put("one", flow(port, "a"))
        assert "warnings" not in await put("free", flow(port, "", out_at="central"))
        other = await put("two", flow(port, "${ID}"), environment={"ID": "a"})
        assert 'of "one"' in other["warnings"][0]
        split = await put("split", flow(port, "b", out_at="central"))
        assert split["warnings"][0].startswith("2 connections")
        scaled = await platform.deployments.scale("one", "main", 3)
        assert scaled["warnings"][0].startswith("4 connections")
        plain = [{key: entry[key] for key in entry.keys() - {"vgd"}} for entry in flow(port, "c")]
        replicas = await put("many", plain, placement=Placement(replicas=2))
        assert 'client ID "c" (2 in partition' in replicas["warnings"][0]


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("step", "label"),
    [
        ({"type": "notebook", "notebook": "a.ipynb"}, "a.ipynb"),
        ({"type": "sql", "query": "SELECT 1", "name": "orders"}, "orders"),
    ],
)
async def test_a_first_step_that_nothing_starts_is_reported(tmp_path, step, label):
    first = {"id": "a", "z": "t", "wires": [["b"]], **step}
    second = first | {"id": "b", "wires": [[]]}
    steps = [{"id": "t", "type": "tab"}, first, second]
    trigger = {"id": "go", "type": "inject", "z": "t", "repeat": "60", "wires": [["a"]]}
    async with run_platform(tmp_path, cluster={"workers": 0}) as platform:
        [warning] = (await platform.deployments.put("one", steps))["warnings"]
        assert "warnings" not in await platform.deployments.put("one", [*steps, trigger])
    assert warning.startswith(f'Nothing starts "{label}" in a deployment. Schedule')


@pytest.mark.exhaustive
async def test_a_variable_that_a_tab_overrides_is_reported(tmp_path):
    env = [{"name": "A", "type": "num", "value": "1"}, {"name": "B", "type": "env", "value": "B"}]
    async with run_platform(tmp_path, cluster={"workers": 0}) as platform:
        deployed = await platform.deployments.put(
            "one", [{"id": "t", "type": "tab", "env": env}], environment=dict.fromkeys("ABC", "2")
        )
    [warning] = deployed["warnings"]
    assert 'A has no effect in tab "t"' in warning


@pytest.mark.exhaustive
async def test_a_partition_key_without_effect_is_reported(tmp_path):
    entries = [{"id": "t", "type": "tab"}, {"id": "i", "type": "inject", "z": "t", "wires": []}]
    async with run_platform(tmp_path, cluster={"workers": 0}) as platform:
        placement = Placement(replicas=2, partition_key="session")
        deployed = await platform.deployments.put("one", entries, placement=placement)
        assert deployed["warnings"][0].startswith("partition_key has no effect")
        assert "warnings" not in await platform.deployments.scale("one", "main", 1)
