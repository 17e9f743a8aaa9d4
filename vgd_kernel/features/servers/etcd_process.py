"""Enrolls and supervises the etcd member that runs beside a server."""

import contextlib
import logging
import os
import platform
import shutil
import threading
import time
from pathlib import Path

from vgd_kernel.features.servers.errors import EtcdRefusedError, NoMajorityError
from vgd_kernel.features.servers.etcd import Etcd, Json
from vgd_kernel.features.servers.keys import Keys
from vgd_kernel.features.servers.log import MAX_ENTRY_BYTES
from vgd_kernel.features.servers.membership import CLIENTS, MEMBERS, Address, Membership
from vgd_kernel.system.process import parent_watch, spawn, wait_or_kill
from vgd_kernel.system.retry import backoff_s

POLL_S = 0.2

STOP_LIMIT_S = 3.0
"""The time for etcd to transfer its leadership and exit."""

MAX_PAUSE_S = 5.0

MAX_LOG_BYTES = 5_000_000
"""A longer log is truncated; etcd reports a missing member every few seconds."""

logger = logging.getLogger(__name__)


class EtcdProcess:
    """Supervises one etcd member.

    Attributes:
        problem: The reason that it is not running or cannot vote; empty if it is healthy.
        pid: 0 while no process is running.
    """

    def __init__(self, program: str, folder: Path, membership: Membership, etcd: Etcd) -> None:
        """``program`` is the etcd executable, and ``folder`` holds its keys, data and log."""
        self.problem = "its etcd is starting"
        self.pid = 0
        self._program = program
        self._folder = folder
        self._membership = membership
        self._address = Address.parse(membership.address)
        self._etcd = etcd
        self._log = folder / "etcd.log"

    def run(self, stop: threading.Event) -> None:
        """Keep it running until an event is set."""
        short_lives = 0
        while not stop.is_set():
            began_s = time.monotonic()
            try:
                self._run_once(self._enroll(), stop)
            except (NoMajorityError, EtcdRefusedError) as error:
                self.problem, short_lives = f"its etcd is waiting to be admitted ({error})", 0
            except OSError as error:
                self._report(f"its etcd failed to start: {error}")
            has_lived = time.monotonic() - began_s > 2 * MAX_PAUSE_S
            short_lives = 0 if has_lived else short_lives + 1
            stop.wait(backoff_s(short_lives, POLL_S, MAX_PAUSE_S))

    def _enroll(self) -> list[str]:
        """Return the options that introduce a member without data to the cluster.

        It joins as a non-voting learner, so a member that never starts does not affect the quorum.
        """
        own = peer_url(self._address)
        if not self._membership.ticket or (self._folder / "etcd/member/wal").exists():
            return [f"--initial-cluster={self._membership.name}={own}"]
        members = self._etcd.call("cluster/member/list", {})["members"]
        before = member_at(members, self._address)
        if before is not None and before.get("name"):  # it ran before, but lost its data
            self._etcd.call("cluster/member/remove", {"ID": before["ID"]})
            before = None
        if before is None:
            request = {"peerURLs": [own], "isLearner": True}
            members = self._etcd.call("cluster/member/add", request)["members"]
        names = {each["peerURLs"][0]: each.get("name") or each["ID"] for each in members}
        cluster = ",".join(f"{n}={url}" for url, n in {**names, own: self._membership.name}.items())
        return [f"--initial-cluster={cluster}", "--initial-cluster-state=existing"]

    def _run_once(self, options: list[str], stop: threading.Event) -> None:
        with self._log.open("ab") as log:
            command = [shutil.which(self._program) or self._program, *self._options(), *options]
            # in its own session: Ctrl+C is for the server, which still has to resign
            process = spawn(command, env=_environment(), stdout=log, stderr=log)
        self.pid, has_vote = process.pid, False
        with parent_watch(process.pid):
            try:
                while process.poll() is None and not stop.wait(POLL_S):
                    has_vote = has_vote or self._claim_vote()
                    with contextlib.suppress(OSError):
                        if self._log.stat().st_size > MAX_LOG_BYTES:
                            os.truncate(self._log, 0)
            finally:
                process.terminate()
                wait_or_kill(process, STOP_LIMIT_S)
                self.pid = 0
        if not stop.is_set():
            self._report(f"its etcd exited with code {process.returncode}; see {self._log}")

    def _claim_vote(self) -> bool:
        """Promote a learner that has caught up; return whether the member can vote."""
        try:
            status = self._etcd.ask(self._address, "maintenance/status", {})
            if status.get("isLearner"):
                self.problem = "its etcd is catching up and cannot vote yet"
                self._etcd.call("cluster/member/promote", {"ID": status["header"]["member_id"]})
                return False
        except (NoMajorityError, EtcdRefusedError) as error:
            logger.debug("no vote yet: %s", error)
            return False
        self.problem = ""
        return True

    def _report(self, problem: str) -> None:
        if problem != self.problem:
            logger.warning("Server %s: %s", self._membership.name, problem)
        self.problem = problem

    def _options(self) -> list[str]:
        keys, clients = Keys(self._folder), f"https://{self._address.of(CLIENTS)}"
        tls = {
            "cert-file": keys.certificate,
            "key-file": keys.key,
            "trusted-ca-file": keys.authority,
            "client-cert-auth": "true",
        }
        election_ms = int(self._etcd.timeout_s * 600)  # an election fits into a takeover
        options = {
            "name": self._membership.name,
            "data-dir": self._folder / "etcd",
            "initial-cluster-token": self._membership.group,
            "listen-client-urls": clients,
            "advertise-client-urls": clients,
            "listen-peer-urls": peer_url(self._address),
            "initial-advertise-peer-urls": peer_url(self._address),
            **tls,
            **{f"peer-{name}": value for name, value in tls.items()},
            "pre-vote": "true",  # a returning member causes no election; default since 3.5
            "election-timeout": election_ms,
            "heartbeat-interval": election_ms // 6,
            "max-request-bytes": MAX_ENTRY_BYTES + 2**20,
            "snapshot-count": 2000,  # entries stay in memory until then, and ours can be large
            "logger": "zap",
            "log-level": "warn",
        }
        return [f"--{name}={value}" for name, value in options.items()]


def _environment() -> dict[str, str]:
    """Return version-specific settings as variables, since unknown flags are errors."""
    return {
        # A machine may connect from another address; the certificate identifies a server.
        "ETCD_EXPERIMENTAL_PEER_SKIP_CLIENT_SAN_VERIFICATION": "true",
        "ETCD_PEER_SKIP_CLIENT_SAN_VERIFICATION": "true",
        **({"ETCD_UNSUPPORTED_ARCH": "arm64"} if platform.machine() == "aarch64" else {}),
    }


def peer_url(address: Address) -> str:
    """Return the URL that identifies a server's member in etcd."""
    return f"https://{address.of(MEMBERS)}"


def member_at(members: list[Json], address: Address) -> Json | None:
    """Return the member of a server out of etcd's list."""
    return next((each for each in members if peer_url(address) in each["peerURLs"]), None)
