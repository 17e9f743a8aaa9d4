"""What workers, devices and hubs keep on their disks, and the history of their measurements."""

import datetime
from base64 import urlsafe_b64decode
from contextlib import AsyncExitStack, closing
from types import SimpleNamespace

import pytest
import zmq
from cryptography import x509
from stored_formats import NOW, since
from waiting import until

from vgd_kernel import Flow
from vgd_kernel.cli.main import main
from vgd_kernel.features.backup.plans import read_plan
from vgd_kernel.features.deployments.wires import Exchange, Peer
from vgd_kernel.features.deployments.worker.data_directory import DataDirectory, home_folder
from vgd_kernel.features.edge.files import LocalFiles
from vgd_kernel.features.edge.tables.table_file import TableFile
from vgd_kernel.features.hub.space_lists import KNOWN, RUNNING, read_names
from vgd_kernel.features.hub.spaces.hub_note import HubNote, read_note
from vgd_kernel.features.hub.spaces.locks import SpaceLocks
from vgd_kernel.features.hub.usage.ledger import Ledger
from vgd_kernel.features.hub.usage.limits import LimitFile
from vgd_kernel.features.hub.web_service.sharing import ShareStore
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.mesh.history import History
from vgd_kernel.features.mesh.snapshot import MeshSnapshot
from vgd_kernel.features.monitoring.series.store import SeriesStore, series_key
from vgd_kernel.features.servers import etcd, log
from vgd_kernel.features.servers.file_sync import FileSync
from vgd_kernel.features.servers.keys import Keys
from vgd_kernel.features.servers.membership import Membership, own_folder
from vgd_kernel.features.servers.records import SecretRecords
from vgd_kernel.features.servers.replica import Replica
from vgd_kernel.model import installed
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.security.authority import SECRET_BYTES, Authority
from vgd_kernel.services.security.certificates import make_request, new_key, to_pem
from vgd_kernel.services.security.curve import CurveKeys
from vgd_kernel.services.security.identity import Identity
from vgd_kernel.services.store import Store
from vgd_kernel.services.store.store import is_replica
from vgd_kernel.system.sqlite import Statement


def assert_is_reading(msg, number):
    assert msg.pop("table").to_dict("list") == {"n": [1, 2], "text": ["ü", "x"]}
    at = datetime.datetime(2026, 1, 2, tzinfo=datetime.UTC)
    assert msg == {"_msgid": f"m{number}", "payload": number, "raw": b"\x00\xff", "at": at}


@since(1)
def test_an_authority_remembers_whom_it_invited_and_revoked(stored):
    issued = x509.load_pem_x509_certificate((stored.apart / "press/certificate.pem").read_bytes())

    def clock():  # certificates expire
        return issued.not_valid_before_utc.timestamp() + 86400

    authority = Authority(stored.apart / "authority", clock=clock)
    assert (authority.address, authority.barred()) == ("plant.example:8790", {"stolen"})
    press, stolen = (Identity(stored.apart / name, clock=clock) for name in ("press", "stolen"))
    assert (press.name, press.role, press.is_revoked) == ("press", "worker", False)
    assert stolen.is_revoked

    secret = urlsafe_b64decode((stored.apart / "invitation").read_text())[:SECRET_BYTES]
    certificate = authority.redeem(secret, to_pem(make_request(new_key())))
    assert press.check(x509.load_pem_x509_certificate(certificate)).name == "late"

    new = authority.issue("new", "worker", stored.apart / "new")
    assert new.check(press.certificate).name == "press"
    assert authority.revoke("press") == 1
    press.take(revoked=authority.revoked)
    assert press.is_revoked
    serials = {each.certificate.serial_number for each in (press, stolen)}
    assert {entry.serial_number for entry in press.revoked} == serials


@since(2)
@pytest.mark.asyncio
async def test_a_worker_has_its_flow_and_its_state(stored):
    workers, key = stored.apart / "workers", ("memory", "tab", "total")

    def opened():
        return closing(DataDirectory.open(home_folder(workers, "c1", "press"), workers / "key"))

    with opened() as directory:
        (order,) = directory.orders()
        assert (order.name, order.epoch, order.revision) == ("plant", 4, 2)
        assert order.flow == list(Flow.load("plant.flow.json"))
        assert (order.environment, order.state) == ({"SITE": "north"}, {key: b"\x07"})
        assert directory.address == ("plant.example", 8790)
        await directory.flow("plant").write({key: b"\x08"}, whole=False)
    with opened() as directory:
        assert [order.state for order in directory.orders()] == [{key: b"\x08"}]


@since(2)
def test_an_outbox_has_its_messages_in_order(stored):
    files = LocalFiles(stored.apart / "edge")
    with closing(files.open_queue("plant", "outbox")) as outbox:
        outbox.put([(NOW + 3, files.pack({"payload": 3}))])
    with closing(files.open_queue("plant", "outbox")) as outbox:
        first, second, third = (files.unpack(item.data) for item in outbox.first(10))
    assert_is_reading(first, 1)
    assert_is_reading(second, 2)
    assert third["payload"] == 3


@since(2)
def test_a_cache_has_its_message(stored):
    files = LocalFiles(stored.apart / "edge")
    with closing(files.open_cache("plant", "cache", "", count=10, size_bytes=1 << 20)) as cache:
        cache.set("next", b"new", NOW + 1)
        time_s, data = cache.get("last", since_s=0, now_s=NOW + 2)
        assert cache.get("next", since_s=0, now_s=NOW + 2) == (NOW + 1, b"new")
    assert time_s == NOW
    assert_is_reading(files.unpack(data), 3)


@since(2)
def test_a_replicated_table_has_its_rows(stored):
    with closing(TableFile(stored.state / "tables.sqlite")) as tables:
        schema = tables.schemas()["stock"]
        assert (schema.columns, schema.key) == ({"part": "text", "count": "integer"}, ("part",))
        assert tables.read(schema, {}) == [{"part": "seal", "count": 4}]
        tables.write(schema, [{"part": "seal", "count": 3}, {"part": "bolt", "count": 1}])
        assert {row["part"]: row["count"] for row in tables.read(schema, {})} == {
            "seal": 3,
            "bolt": 1,
        }
        assert tables.conflicts() == []


@since(3)
@pytest.mark.asyncio
async def test_a_wire_delivers_its_log_before_new_messages(stored, tmp_path):
    received = []

    def take(messages, done):
        received.extend(messages)
        done()

    async with AsyncExitStack() as stack:
        sender, receiver = (
            Exchange(CurveKeys(*zmq.curve_keypair()), "127.0.0.1", lambda _: "press", folder)
            for folder in (stored.apart / "wires", tmp_path / "receiver")
        )
        stack.push_async_callback(receiver.close)
        stack.push_async_callback(sender.close)
        receiver.receive("w", take)
        wire = sender.connect("w", [Peer(receiver.address, receiver.public_key)], epoch=2)
        wire.send({"payload": 3})
        await until(lambda: received and received[-1]["payload"] == 3)
    first, second, _ = received
    assert_is_reading(first, 1)
    assert_is_reading(second, 2)


@since(2)
def test_a_series_has_its_samples(stored):
    with closing(SeriesStore(stored.apart / "series.sqlite")) as store:
        store.append(NOW + 30, [(series_key("pressure", flow="plant"), 5.0)])
        (series,) = store.read("pressure", start_s=NOW, end_s=NOW + 60)
    assert (series.labels, series.values) == ({"flow": "plant"}, [1.5, 2.5, 4.0, 5.0])
    assert series.times == [NOW, NOW + 10, NOW + 20, NOW + 30]


@since(2)
def test_the_mesh_has_its_history(stored):
    history = History(stored.apart / "mesh.sqlite")
    history.add(MeshSnapshot(NOW + 10), [("info", "press left")])
    (machine,) = history.at(NOW).machines
    assert (machine.name, machine.role, machine.labels) == ("press", "worker", {"site": "north"})
    assert {event["text"] for event in history.timeline()["events"]} == {
        "press joined",
        "press left",
    }


@since(2)
def test_a_hub_has_its_shares(stored):
    shares = ShareStore(stored.apart / "hub")
    (share,) = shares.all()
    assert (share.space, share.kind, share.name, share.title) == ("ada", "job", "j1", "nightly")
    assert (share.to, share.may, share.created) == ("@lab", "run", NOW)
    assert not share.is_confirmed
    shares.put(share.model_copy(update={"id": "f" * 16, "to": "bob"}))
    assert {each.to for each in ShareStore(stored.apart / "hub").all()} == {"@lab", "bob"}


@since(2)
def test_a_hub_has_its_limits_usage_and_backup_plan(stored):
    hub = stored.apart / "hub"
    limits = LimitFile(hub / "limits.json")
    limits.set("ada", {"jobs_at_once": 3})
    assert limits.read()["ada"].to_json() == {"workers": 2, "cpu": 1.5, "jobs_at_once": 3}

    ledger = Ledger(hub / "usage.sqlite")
    (day,) = ledger.between("2026-09-01", "2026-09-30")
    assert (day["space"], day["name"], day["runs"], day["cpu_s"]) == ("ada", "nightly", 3, 4.5)
    ledger.add([day])
    assert [day["runs"] for day in ledger.between("2026-09-01", "2026-09-30")] == [6]

    plan = read_plan(hub)
    assert (plan.cron, plan.timezone, plan.order.keep) == ("0 3 * * *", "UTC", 7)


@since(1)
def test_a_hub_has_its_lists_of_spaces(stored):
    spaces = stored.apart / "campus/spaces"
    assert read_names(spaces / RUNNING) == ["@lab"]
    assert read_names(spaces / KNOWN) == ([] if stored.format == 1 else ["@idle", "@lab"])
    assert SpaceLocks(spaces).all() == {"@gone": NOW}


def assert_is_space(files, state, name, jobs):
    assert Flow.load(files / "plant.flow.json").entry("count")["name"] == name
    secrets = SecretStore(state / "secrets", installed()).export()
    assert secrets == {"fetch": {"password": f"made-up{name}"}}
    with closing(Store(state)) as store:
        assert [each.job.name for each in store[JobTable].all()] == jobs


@since(2)
@pytest.mark.parametrize("kind", ["hub", "space"])
def test_a_backup_of_a_hub_or_space_is_restored_at_another_path(stored, tmp_path, kind):
    (archive,) = (stored.apart / f"{kind}-backups").glob("*.tar.gz")
    folder, state = tmp_path / "new/folder", tmp_path / "new/state"
    assert main(["restore", str(archive), str(folder), "--state", str(state)]) == 0
    if kind == "space":
        assert_is_space(folder, state, "@lab", ["survey"])
        return
    spaces = folder / "spaces"
    assert read_note(folder) == HubNote(folder, spaces)
    assert (folder / "jupyterhub_config.py").read_text() == "# campus\n"
    assert (read_names(spaces / RUNNING), SpaceLocks(spaces).all()) == (["@lab"], {"@gone": NOW})
    for name, jobs in (("@lab", ["survey"]), ("@idle", [])):
        assert_is_space(spaces / name / "files", spaces / name / "state", name, jobs)
    secrets = SecretStore(state / "secrets", installed()).export()
    assert secrets["other"] == {"password": "made-up-3"}


@since(2)
def test_a_server_has_its_place_in_its_group(stored):
    state = stored.apart / "member"
    assert is_replica(state)
    assert Membership.read(state) == Membership(
        group="0123456789abcdef", name="north", address="192.0.2.1:8800",
        others=("192.0.2.2:8800",), ticket=12,
    )  # fmt: skip
    keys = Keys(own_folder(state))
    assert keys.context(listens=True).cert_store_stats()["x509_ca"] == 1
    certificate = x509.load_pem_x509_certificate(keys.certificate.read_bytes())
    names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    assert list(map(str, names.get_values_for_type(x509.IPAddress))) == ["192.0.2.1"]


@since(2)
def test_a_replica_continues_after_its_last_entry(stored, tmp_path):
    rename = Statement("UPDATE cluster SET id = id || ?", ["+"], 1)
    with closing(Replica(stored.apart / "member/vgd.sqlite")) as replica:
        assert replica.position()[0] == 1
        replica.apply({1: log.encode([rename]), 2: log.encode([rename])})
        (copy := tmp_path / "copy").mkdir()
        assert replica.export(copy / "vgd.sqlite") == 2
    with closing(Store(copy)) as store:
        assert (store.cluster_id(), store[JobTable].get("j").job.name) == ("c1+", "first")


@since(2)
def test_a_server_remembers_which_secrets_it_has_shared(stored):
    state = stored.apart / "member"
    secrets = SecretStore(state / "secrets", installed())
    assert secrets.export() == {"fetch": {"password": "made-up-6"}}
    # Only the merge base tells a secret that another server deleted from a new one.
    empty = SimpleNamespace(transact=lambda *_, **__: etcd.Outcome(True, 2, [[]]))
    FileSync(SecretRecords(secrets), empty, Keys(own_folder(state)), "0123456789abcdef").merge()
    assert secrets.export() == {}
