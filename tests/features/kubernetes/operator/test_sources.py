"""ConfigMaps and Secrets that a flow refers to, and what is remembered of them."""

import asyncio
import base64

import pytest

from vgd_kernel.features.kubernetes.operator.fetcher import Fetcher
from vgd_kernel.features.kubernetes.operator.manifests import PART_OF
from vgd_kernel.features.kubernetes.operator.sources import Objects, Sources
from vgd_kernel.features.kubernetes.operator.spec import FlowFrom, KeyRef, ResourceError

pytestmark = pytest.mark.asyncio

FILE = FlowFrom(configMapKeyRef={"name": "files", "key": "flow.json"})


class OneObject:
    """An API server that has one object."""

    def __init__(self, **fields):
        self.stored = {"metadata": {"name": "files", "resourceVersion": "1"}, **fields}
        self.reads = 0
        self.on_read = lambda: None

    async def get(self, kind, name):
        answer = self.stored
        self.reads += 1
        await asyncio.sleep(0)
        self.on_read()
        return answer


def sources(**fields):
    return Sources(Objects(OneObject(**fields)), Fetcher(1000, 1))


def binary(data):
    return {"flow.json": base64.b64encode(data).decode()}


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
async def test_a_flow_file_is_read_as_people_save_it(encoding):
    assert await sources(binaryData=binary('["é"]'.encode(encoding))).flow_file(FILE) == '["é"]'


async def test_a_file_in_another_encoding_and_a_missing_key_are_named():
    with pytest.raises(ResourceError, match="Byte 2 of the flow file is not valid UTF-8"):
        await sources(binaryData=binary('["é"]'.encode("cp1252"))).flow_file(FILE)
    with pytest.raises(ResourceError, match=r'no key "flow.json".*Available keys: flows.json'):
        await sources(data={"flows.json": "[]"}).flow_file(FILE)


async def test_a_secret_of_the_platform_is_not_for_flows():
    with pytest.raises(ResourceError, match="belongs to the platform"):
        await sources(metadata={"labels": PART_OF}).secret(KeyRef(name="vgd-server", key="token"))


async def test_an_object_is_read_again_only_after_news_of_it():
    api = OneObject()
    objects = Objects(api)
    await objects.get("ConfigMap", "files")
    assert not objects.notice("ConfigMap", api.stored["metadata"])
    assert not objects.notice("Secret", {"name": "files", "resourceVersion": "2"})
    await objects.get("ConfigMap", "files")
    assert objects.notice("ConfigMap", {"name": "files", "resourceVersion": "2"})
    await objects.get("ConfigMap", "files")
    assert api.reads == 2


async def test_an_answer_that_an_event_has_overtaken_is_not_remembered():
    api = OneObject()
    objects = Objects(api)
    api.on_read = lambda: objects.notice("ConfigMap", {"name": "files", "resourceVersion": "2"})
    await objects.get("ConfigMap", "files")
    await objects.get("ConfigMap", "files")
    assert api.reads == 2
