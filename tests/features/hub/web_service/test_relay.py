"""The service uses the mail server, the broker and Vault for a space, which has no credentials."""

import asyncio
import json
from types import SimpleNamespace

import pytest
import pytest_asyncio
from aiohttp import web
from aiohttp.test_utils import TestServer
from mail_server import PASSWORD, mail_server
from nodered_cases.fixtures import Broker
from ports import free_port
from pydantic import SecretStr
from tornado.httpserver import HTTPServer
from tornado.testing import bind_unused_port
from tornado.web import Application
from waiting import until

from vgd_kernel.features.hub.web_service.__main__ import RELAY_ROUTES
from vgd_kernel.features.hub.web_service.owners import HubUser
from vgd_kernel.features.hub.web_service.relay import Relay
from vgd_kernel.features.jobs.delivery import send_mail
from vgd_kernel.features.jobs.mail import Attachment, Mail
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.features.jobs.topics import Topics, broker_options
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.rights import ROLES
from vgd_kernel.services.network.mqtt_client import OwnMqttConnector
from vgd_kernel.services.secrets import ExternalSecrets
from vgd_kernel.settings import read_settings
from vgd_kernel.toolkit.net.mqtt import MqttMessage, MqttOptions, MqttSubscription

pytestmark = pytest.mark.asyncio


class Service:
    """The relay of a hub where ada is an operator and eve a viewer."""

    def __init__(self, folder):
        self.folder, self.noted, self.server = folder, [], None
        self.audit = SimpleNamespace(note=lambda *_, **entry: self.noted.append(entry))

    async def users(self, *_):
        return {"ada": HubUser(ROLES["operator"]), "eve": HubUser(ROLES["viewer"])}

    def start(self, of_spaces, **of_service):
        variables = {
            "VGD_SPACES_ACCOUNT": "root", "VGD_SPACE_VARIABLES": json.dumps(of_spaces), **of_service
        }  # fmt: skip
        socket, port = bind_unused_port()
        settings, url = read_settings(self.folder, variables), f"http://127.0.0.1:{port}"
        self.relay = Relay(self.folder, settings, variables, self, url=url, key="of the service")
        self.server = HTTPServer(Application(RELAY_ROUTES, vgd_relay=self.relay, vgd_spaces=self))
        self.server.add_socket(socket)

    def environment(self, space):
        shared, own = self.relay.variables(space)
        return shared | own

    def settings(self, space):
        return read_settings(self.folder, self.environment(space))

    async def send(self, space, to, *files):
        settings = self.settings(space)[ScheduleSettings]
        return await asyncio.to_thread(send_mail, settings, Mail(to, "Weekly", "17 pumps", files))


@pytest_asyncio.fixture
async def service(tmp_path):
    yield (service := Service(tmp_path))
    service.server.stop()
    await service.server.close_all_connections()


@pytest.fixture
def mailbox():
    with mail_server() as box:
        yield box


@pytest.mark.parametrize("where", ["in the table of all spaces", "in the service, as in the chart"])
async def test_the_service_sends_the_mail_of_a_space_that_has_no_password(service, mailbox, where):
    variables = {"VGD_MAIL_SERVER": mailbox.url, "VGD_MAIL_SENDER": "{space}@hub.example"}
    if "table" in where:
        service.start({"*": variables})
    else:
        service.start({}, **variables | {"VGD_MAIL_SENDER": "ada@hub.example"})
    for space in ("ada", "eve", "@plant"):
        assert PASSWORD not in str(service.environment(space))
    mailbox.replies["gone@a.example"] = ["550 gone"]
    file = Attachment("sales.csv", b"\xff,17")
    (rejection,) = await service.send("ada", "board@a.example, gone@a.example", file)
    assert (rejection.address, rejection.code) == ("gone@a.example", 550)
    ((recipients, message),) = mailbox.mails
    assert recipients == ["board@a.example"]
    assert (message["From"], message["X-VGD-Space"]) == ("ada@hub.example", "ada")
    assert next(message.iter_attachments()).get_payload(decode=True) == file.content
    assert service.noted[0]["change"]["after"] == {"to": "board@a.example"}


async def test_it_is_no_open_relay(service, mailbox):
    limits = {"VGD_HUB_MAIL_RECIPIENTS": "*@a.example", "VGD_HUB_MAILS_PER_HOUR": "2"}
    service.start({"*": {"VGD_MAIL_SERVER": mailbox.url}}, **limits)
    with pytest.raises(PlatformError, match="eve is not allowed to run jobs"):
        await service.send("eve", "one@a.example")
    as_ada = ScheduleSettings(
        mail_relay=service.environment("eve")["VGD_MAIL_RELAY"].replace("/eve/", "/ada/")
    )
    with pytest.raises(PlatformError, match="does not recognize this token"):
        await asyncio.to_thread(send_mail, as_ada, Mail("one@a.example", "Weekly", ""))
    with pytest.raises(PlatformError, match="at most 100 recipients"):
        await service.send("ada", ",".join(f"{number}@a.example" for number in range(101)))
    rejections = await service.send("ada", "1@a.example,x@b.example,2@a.example,3@a.example")
    assert [(r.address, r.code) for r in rejections] == [("x@b.example", 550), ("3@a.example", 451)]
    assert await service.send("@plant", "3@a.example") == []
    assert [to for to, _ in mailbox.mails] == [["1@a.example", "2@a.example"], ["3@a.example"]]
    relay = ScheduleSettings(mail_relay=service.environment("@plant")["VGD_MAIL_RELAY"])
    copies = Mail("4@a.example", "Weekly", "<p>", is_html=True, cc="y@b.example", bcc="z@b.example")
    rejections = await asyncio.to_thread(send_mail, relay, copies)
    assert [each.address for each in rejections] == ["y@b.example", "z@b.example"]
    envelope, message = mailbox.mails[-1]
    assert (envelope, message.get_content_type()) == (["4@a.example"], "text/html")


async def test_the_service_reads_vault_within_the_paths_of_a_space(service, tmp_path):
    async def read(request):
        assert request.headers["X-Vault-Token"] == "marker-vault-token"
        return web.json_response({"data": {"password": "tulip-time"}})

    def resolve(space, path):
        entry = {"id": "n", "credentials": {"password": f"${{vault:{path}#password}}"}}
        secrets = ExternalSecrets(service.settings(space).secrets, dict)
        return secrets.resolve([entry])[0]["credentials"]["password"]

    (token := tmp_path / "vault.token").write_text("marker-vault-token")
    app = web.Application()
    app.router.add_get("/v1/{path:.+}", read)
    async with TestServer(app) as vault:
        login = {"VGD_VAULT_ADDRESS": str(vault.make_url("")), "VGD_VAULT_PATHS": "kv/{space}/*"}
        own = {"VGD_VAULT_TOKEN_FILE": str(tmp_path / "ben/files/token")}
        service.start({"*": login | {"VGD_VAULT_TOKEN_FILE": str(token)}, "ben": own})
        assert [name for name in service.environment("ada") if "VAULT" in name] == [
            "VGD_VAULT_RELAY"
        ]
        assert await asyncio.to_thread(resolve, "ada", "kv/ada/db") == "tulip-time"
        with pytest.raises(PlatformError, match="path is not allowed"):
            await asyncio.to_thread(resolve, "ada", "kv/eve/db")
        with pytest.raises(PlatformError, match="eve is not allowed to run"):
            await asyncio.to_thread(resolve, "eve", "kv/eve/db")
    assert "VGD_VAULT_RELAY" not in service.environment("ben"), "root opens no file of his"
    assert own.items() < service.environment("ben").items()


class Listener:
    def __init__(self, options):
        self.events, self.payloads = [], []
        self.client = OwnMqttConnector().connect(options, self)

    def connected(self, _):
        self.client.subscribe(MqttSubscription("plant/#", qos=1), self.events.append)

    def disconnected(self, _):
        self.events.append("disconnected")

    def received(self, message):
        self.payloads.append(message.payload)

    connecting = failed = lambda *_: None


@pytest.mark.needs("mosquitto")
async def test_a_space_keeps_its_session_at_the_broker_and_cannot_publish(service, tmp_path):
    port = free_port()
    address = f"mqtt://jobs:marker-broker-password@127.0.0.1:{port}"
    service.start({"*": {"VGD_JOB_BROKER": address}})
    assert "marker" not in str(service.environment("ada"))
    async with Broker(port, tmp_path):
        direct = Listener(broker_options(SecretStr(address), str(tmp_path / "ada/state")))
        press = Listener(MqttOptions(host="127.0.0.1", port=port, client_id="press"))
        await until(lambda: direct.events and press.events)
        await direct.client.close()
        press.client.publish(MqttMessage("plant/done", b"1", qos=1), lambda _: None)
        await until(lambda: press.payloads)
        relay = service.settings("ada")[ScheduleSettings].job_broker_relay
        space = Listener(Topics(None, None, OwnMqttConnector(), None, relay)._options())
        await until(lambda: space.payloads == [b"1"] and space.events)
        space.client.publish(MqttMessage("plant/done", b"2"), lambda _: None)
        await until(lambda: "disconnected" in space.events)
        press.client.publish(MqttMessage("plant/done", b"3", qos=1), lambda _: None)
        await until(lambda: len(press.payloads) > 1)
        assert press.payloads == [b"1", b"3"]
        await space.client.close()
        await press.client.close()
