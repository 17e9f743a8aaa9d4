"""What differs between systems. It needs only pytest and the package, and runs on any system."""

import asyncio
import signal
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from vgd_kernel import Flow
from vgd_kernel.engine.execution.sandbox_guard import guard_for
from vgd_kernel.features.deployments.worker.data_directory import DataDirectory
from vgd_kernel.features.nodered.runtime.files import FlowsLock, ServedElsewhereError
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.network.http_server import bind
from vgd_kernel.system import files, process
from vgd_kernel.system.clock import utc_datetime
from vgd_kernel.system.paths import split_command
from vgd_kernel.toolkit.security.confinement import Policy

TEXT = "Łódź 東京"


def python(code, *arguments):
    command = [sys.executable, "-u", "-c", code, *arguments]
    return process.spawn(command, stdin=process.PIPE, stdout=process.PIPE)


def test_a_port_that_is_in_use_is_refused():
    with bind("127.0.0.1", 0) as first, pytest.raises(FlowError, match="Cannot listen"):
        bind(*first.getsockname())


def test_a_flows_file_is_served_once(tmp_path):
    first = FlowsLock(tmp_path / "flows.json")
    first.announce("its address")
    with pytest.raises(ServedElsewhereError, match="its address"):
        FlowsLock(tmp_path / "flows.json")
    with ThreadPoolExecutor() as pool:  # leaves this thread's loop alone
        pool.submit(asyncio.run, first.close()).result()
    assert list(tmp_path.iterdir()) == []


def test_two_workers_do_not_share_a_home(tmp_path):
    (tmp_path / "w").mkdir()
    code = (
        "import sys; from vgd_kernel.system.files import lock_file; file = open(sys.argv[1], 'ab');"
        "print(lock_file(file, per_process=True)); sys.stdin.read()"
    )
    with python(code, tmp_path / "w/lock") as other:
        assert other.stdout.readline().strip() == b"True"
        home = DataDirectory.open(tmp_path / "w", tmp_path / "key")
    home.close()
    assert home.folder.name == "w+2"


def test_no_update_in_a_locked_folder_is_lost(tmp_path):
    def add(_):
        with files.locked_folder(tmp_path):
            files.write_atomic(file, file.read_bytes() + b"\n", sync=False)

    (file := tmp_path / "lines").touch()
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(add, range(40)))
    assert file.read_bytes() == b"\n" * 40


def test_a_file_is_replaced_although_someone_is_reading_it(tmp_path):
    (file := tmp_path / "a").write_bytes(b"old")
    with file.open("rb") as reader:
        closing = threading.Timer(0.1, reader.close)
        with files.atomic_writer(file, before_replace=closing.start) as draft:
            draft.write(b"new")
        closing.join()
    assert file.read_bytes() == b"new"


def test_a_process_that_is_asked_to_stop_runs_its_handler():
    code = (
        "import sys, time; from vgd_kernel.system.signals import handle_signal\n"
        "handle_signal(15, lambda *_: sys.exit(7)); print()\nwhile True: time.sleep(0.02)"
    )
    with python(code) as child:
        child.stdout.readline()
        process.signal_child(child, signal.SIGTERM)
    assert child.returncode == 7


def test_a_magic_takes_a_path_as_this_system_writes_it():
    plain, spaced = str(Path("flows/new.json")), str(Path("my flows/#1.json"))
    assert split_command(f'diff {plain} "{spaced}"') == ["diff", plain, spaced]


def test_a_date_before_1970_can_be_converted():
    assert utc_datetime(-365 * 86400).isoformat() == "1969-01-01T00:00:00+00:00"


def test_files_and_piped_output_are_utf8(tmp_path):
    flow = Flow("city")
    flow.add("inject", once=True, payload=TEXT, payloadType="str") >> flow.add("debug")
    flow.save(file := tmp_path / "city.flow.json")
    assert b"\r" not in file.read_bytes()
    done = process.run(
        [sys.executable, "-m", "vgd_kernel.cli.main", "run", "--until-idle", file], cwd=tmp_path
    )
    assert TEXT.encode() in done.stdout, done.stderr


@pytest.mark.parametrize("name", ["VGD.TOML", "vgd.toml.", "vgd.toml ", "vgd.toml::$DATA"])
def test_the_sandbox_refuses_every_name_of_a_reserved_file(tmp_path, name):
    guard = guard_for({Policy: Policy(confined=True, write=(str(tmp_path),))})
    assert not guard.refusal(tmp_path / "other.toml", write=True)
    assert guard.refusal(tmp_path / "vgd.toml", write=True)
    if not guard.refusal(tmp_path / name, write=True):
        (tmp_path / name).touch()
    assert not (tmp_path / "vgd.toml").exists()
