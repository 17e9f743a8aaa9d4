"""Certificates as other programs and older versions see them."""

import subprocess

import pytest
from ports import free_port

from vgd_kernel.services.security import certificates
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.services.security.certificates import curve_key_of, has_long_oid


@pytest.fixture
def authority(tmp_path):
    return Authority.create(tmp_path / "authority")


def test_a_certificate_with_the_long_oid_is_read_and_due_for_one_with_the_short(
    authority, tmp_path, monkeypatch
):
    with monkeypatch.context() as older_version:
        older_version.setattr(certificates, "CURVE_OID", certificates.LONG_CURVE_OID)
        worker = authority.issue("edge", "worker", tmp_path / "edge")
        request = worker.request()
    assert (curve_key_of(worker.certificate), worker.due_s) == (worker.curve.public, 0.0)
    worker.take(certificate=authority.renew(request, worker.peer))
    assert not has_long_oid(worker.certificate)
    assert curve_key_of(worker.certificate) == worker.curve.public


@pytest.mark.needs("etcd")
def test_go_programs_accept_certificates_at_both_ends(authority, tmp_path):
    server = authority.issue("db", "server", tmp_path / "db", hosts=["127.0.0.1"]).folder
    client = authority.issue("ada", "client", tmp_path / "ada").folder
    url, peers = f"https://127.0.0.1:{free_port()}", f"http://127.0.0.1:{free_port()}"
    serve = [
        "etcd", f"--data-dir={tmp_path / 'data'}", "--client-cert-auth",
        f"--listen-client-urls={url}", f"--advertise-client-urls={url}",
        f"--listen-peer-urls={peers}", f"--initial-advertise-peer-urls={peers}",
        f"--initial-cluster=default={peers}", f"--trusted-ca-file={server / 'authority.pem'}",
        f"--cert-file={server / 'certificate.pem'}", f"--key-file={server / 'key.pem'}",
    ]  # fmt: skip
    put = [
        "etcdctl", f"--endpoints={url}", "--dial-timeout=40s", "--command-timeout=40s",
        f"--cacert={client / 'authority.pem'}", f"--cert={client / 'certificate.pem'}",
        f"--key={client / 'key.pem'}", "put", "greeting", "hello",
    ]  # fmt: skip
    with subprocess.Popen(serve, stderr=subprocess.DEVNULL) as etcd:
        try:
            answer = subprocess.run(put, capture_output=True, text=True, check=False)
        finally:
            etcd.kill()
    assert answer.stdout == "OK\n", answer.stderr
