"""When a pod's certificate is made anew."""

import time

from vgd_kernel.features.kubernetes.operator.identities import due, renewed
from vgd_kernel.services.security.authority import LIFETIME_S, Authority
from vgd_kernel.services.security.certificates import key_to_pem, make_request, new_key, to_pem


def described(authority):
    return {
        "authority": to_pem(authority.certificate).decode(),
        "revoked": authority.revoked.decode(),
    }


def test_a_certificate_is_due_when_missing_half_over_revoked_or_of_another_authority(tmp_path):
    authority, key, now_s = Authority.create(tmp_path / "a"), new_key(), time.time()
    signed = {
        pod: authority.sign(to_pem(make_request(key)), pod, "worker").decode() for pod in "ab"
    }
    data = renewed({}, described(authority), dict.fromkeys("ab", key_to_pem(key).decode()), signed)
    assert due("abc", data, described(authority), now_s) == ["c"]
    assert due("ab", data, described(authority), now_s + 0.6 * LIFETIME_S) == ["a", "b"]
    assert due("ab", {**data, "a.crt": "ZGFtYWdlZA=="}, described(authority), now_s) == ["a"]
    assert due("ab", data, described(Authority.create(tmp_path / "b")), now_s) == ["a", "b"]
    authority.revoke("b")
    assert due("ab", data, described(authority), now_s) == ["b"]
