"""Secrets are recognized by their values, and ids and hashes are not taken for secrets."""

import hashlib
import json
import random
import re
import string
import uuid
from pathlib import Path

import pytest

from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.checks.validation import check
from vgd_kernel.model.flow import strings_in
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.starters import starters
from vgd_kernel.toolkit.security.literal_secrets import literals_in
from vgd_kernel.toolkit.security.recognition import is_secret, secret_values

ROOT = Path(__file__).parents[2]


def made_up(length, seed=0, alphabet=string.ascii_letters + string.digits):
    return "".join(random.Random(seed).choices(alphabet, k=length))


RANDOM, DIGEST = made_up(32), hashlib.sha256(b"a").hexdigest()
TOKENS = [
    "gh" + "p_" + made_up(36),
    "gl" + "pat-" + made_up(20),
    "h" + "f_" + made_up(34),
    "S" + "G." + made_up(22) + "." + made_up(43),
    "da" + "pi" + DIGEST[:32],
    "123456789:" + made_up(35),
]
IDS = [
    DIGEST, DIGEST[:16], DIGEST[:40].upper(), str(uuid.UUID(DIGEST[:32])), f"run-{DIGEST[:24]}",
    "sha256-" + made_up(43), "convertUtf8ToBase64String", "sales_2026_Q4_region_7_v2",
    "2026-12-29T08:00:00.000Z", "data:image/png;base64," + made_up(60),
]  # fmt: skip


def warnings(**fields):
    document = FlowDocument([{"id": "n", "type": "alien", **fields}])
    return [each.seen for each in check(document, installed()) if each.code == "secret"]


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("fields", "secret"),
    [
        *(({"anything": token}, token) for token in TOKENS),
        ({"options": {"list": [f"Bearer {TOKENS[0]}"]}}, TOKENS[0]),
        ({"url": f"https://api.telegram.org/bot{TOKENS[-1]}/getMe"}, TOKENS[-1]),
        ({"url": "https://hooks.slack" + f".com/services/T0/B0/{RANDOM}"}, RANDOM),
        ({"url": f"http://plant/b?appid={DIGEST[:32]}&page=2"}, DIGEST[:32]),
        ({"url": "http://plant/b?code=KEY-FOUR-4f9a1c77"}, "KEY-FOUR"),
        ({"headers": {"Ocp-Apim-Subscription-Key": "open-sesame"}}, "open-sesame"),
        ({"headers": {"X-Auth": "open-sesame"}}, "open-sesame"),
        ({"env": [{"name": "WEATHER_KEY", "value": DIGEST, "type": "str"}]}, DIGEST),
    ],
    ids=lambda value: value[:4] if isinstance(value, str) else None,
)
def test_a_token_is_reported_and_moved_and_a_run_gets_it_back(tmp_path, fields, secret):
    assert warnings(**fields)
    store, flow = SecretStore(tmp_path, installed()), [{"id": "n", "type": "alien", **fields}]
    moved = store.extract(flow, "test")
    assert secret not in json.dumps(moved)
    assert not warnings(**moved[0])
    assert store.extract(moved, "test") == moved
    assert store.inject(moved) == flow


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "fields",
    [
        {"anything": RANDOM},
        {"headers": {"X-Plant": RANDOM}},
        {"payload": json.dumps({"a": [RANDOM]}), "payloadType": "json"},
        {"url": f"https://plant/hooks/{RANDOM}/send"},
        {"func": f"const k = '{RANDOM}';"},
        {"func": f"login('{TOKENS[1]}')"},
        {"func": f"weather_key = '{DIGEST}'"},
    ],
)
def test_random_strings_and_secrets_in_code_are_reported_and_stay(fields):
    (warning,) = warnings(**fields)
    assert RANDOM not in warning
    assert literals_in(fields, None) == []


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("id", IDS)
def test_ids_and_hashes_are_neither_moved_nor_reported(id):
    fields = {
        "broker": id, "key": id, "url": f"https://plant/{id}?id={id}&row_key={id}",
        "headers": {"Idempotency-Key": id, "If-Match": id}, "sheetId": RANDOM,
        "func": f"const commit = '{id}', folder_id = '{RANDOM}';",
    }  # fmt: skip
    assert (literals_in(fields, None), warnings(**fields), is_secret("x", id)) == ([], [], False)


@pytest.mark.parametrize(
    ("length", "alphabet"),
    [
        (24, string.ascii_letters + string.digits),
        (32, string.ascii_lowercase + string.digits),
        (43, string.ascii_letters + string.digits + "-_"),
    ],
)
def test_most_random_strings_are_found(length, alphabet):
    assert sum(bool(secret_values(made_up(length, seed, alphabet))) for seed in range(200)) >= 180


@pytest.mark.exhaustive
def test_the_guide_the_starters_and_node_reds_cases_raise_no_false_alarm():
    flows = {name: each.nodes for name, each in starters().items()}
    for file in (ROOT / "tests/nodered").glob("*/*.json"):
        text = re.sub(r"(?<=:)@[A-Z_]+@", "80", file.read_text("utf-8"))  # ports
        flows[file.stem] = json.loads(text).get("flow", [])
    moved = {
        secret
        for flow in flows.values()
        for entry in flow
        for secret in literals_in({**entry, "credentials": None}, None)
    }
    assert moved == {"sec", "b"}, "a cred variable, and the password of a URL"
    texts = {name: list(strings_in(flow)) for name, flow in flows.items()}
    for file in (ROOT / "notebooks").rglob("*.ipynb"):
        cells = json.loads(file.read_bytes())["cells"]
        texts[file.name] = ["".join(cell["source"]) for cell in cells]
    for file in (ROOT / "notebooks").rglob("*.md"):
        texts[file.name] = [file.read_text("utf-8")]
    assert len(texts) > 1000
    found = {name: secret_values("\n".join(set(each))) for name, each in texts.items()}
    assert {name: values for name, values in found.items() if values} == {}
