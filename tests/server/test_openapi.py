"""The description of the API and the handlers say the same."""

import json
import re
from importlib.resources import files

import pytest
import yaml
from jupyter_server.auth import Authorizer
from openapi_spec_validator import validate
from tornado.httpclient import HTTPClientError
from vgd_server.routes import routes, templates

from vgd_kernel.feature import PACKAGE, features
from vgd_kernel.model.rights import PERMISSIONS

pytestmark = pytest.mark.integration

METHODS = ("get", "put", "post", "patch", "delete")


class NobodyMay(Authorizer):
    """Refuses everything and remembers what was asked."""

    asked: list[tuple[str, str]] = []  # noqa: RUF012 - one list for all instances is meant

    def is_authorized(self, handler, user, action, resource):
        self.asked.append((action, resource))
        return False


def operations(spec):
    for template, item in spec["paths"].items():
        for method in METHODS:
            if method in item:
                yield template, method, item[method]


def filled(template):
    return "vgd/api" + re.sub(r"{\w+}", "x1", template)


async def status_of(jp_fetch, template, method, **request):
    body = None if method in ("get", "delete") else json.dumps({})
    try:
        response = await jp_fetch(filled(template), method=method.upper(), body=body, **request)
    except HTTPClientError as error:
        return error.code
    return response.code


def test_the_description_is_valid(spec):
    validate(spec)


def test_every_described_route_is_registered_and_every_registered_one_described(spec):
    registered = {
        (template, method)
        for template, handler in templates()
        for method in METHODS
        if method in vars(handler)
    }
    assert registered == {(template, method) for template, method, _ in operations(spec)}


def test_a_feature_describes_its_own_routes_with_the_components_of_what_it_requires():
    homes = {path: handler.__module__ for path, handler in templates()}
    known = {}
    packages = {"": "vgd_server"} | {name: f"{PACKAGE}.{name}" for name in features()}
    for name, package in packages.items():
        file = files(package) / "openapi.yaml"
        text = file.read_text("utf-8") if file.is_file() else "{}"
        part = yaml.load(text, yaml.CSafeLoader)
        own = {(kind, key) for kind, keys in part.get("components", {}).items() for key in keys}
        required = ("", *features()[name].requires) if name else ()
        known[name] = own.union(*(known[each] for each in required))
        assert set(re.findall(r"#/components/(\w+)/(\w+)", text)) <= known[name], file
        assert all(homes[path].startswith(f"{package}.") for path in part.get("paths", ())), file


def test_a_fixed_path_wins_over_a_parameter():
    patterns = [pattern for pattern, _ in routes()]
    assert patterns.index("/flows/check") < patterns.index("/flows/(.+)")


@pytest.mark.parametrize("key", ["operationId", "summary"])
def test_every_operation_has_its_own_name_and_summary(spec, key):
    found = [operation[key] for _, _, operation in operations(spec)]
    assert len(set(found)) == len(found)


@pytest.fixture
def without_xsrf(jp_server_config):
    jp_server_config["ServerApp"]["disable_check_xsrf"] = True
    return jp_server_config


async def test_every_operation_refuses_who_is_not_authenticated(
    without_xsrf, spec, keeper, jp_fetch
):
    for template, method, _ in operations(spec):
        code = await status_of(jp_fetch, template, method, headers={"Authorization": "none"})
        assert code == 403, f"{method} {template}"
    assert keeper.platform is None


@pytest.fixture
def refusing(jp_server_config):
    NobodyMay.asked.clear()
    jp_server_config["ServerApp"]["authorizer_class"] = NobodyMay
    return NobodyMay


async def test_every_operation_asks_the_authorizer_for_its_action(refusing, spec, keeper, jp_fetch):
    for template, method, operation in operations(spec):
        refusing.asked.clear()
        code = await status_of(jp_fetch, template, method)
        assert code == 403, f"{method} {template}"
        action = PERMISSIONS[operation["x-permission"]].action
        assert refusing.asked == [(action, "vgd")], f"{method} {template}"
    assert keeper.platform is None


def test_every_method_of_every_route_needs_the_permission_that_is_described(spec):
    for template, handler in templates():
        for method in METHODS:
            if method not in vars(handler):
                continue
            needed = getattr(vars(handler)[method], "permission", None)
            assert needed in PERMISSIONS, f"{method} {template} lacks @allowed(PERMISSION)"
            assert needed == spec["paths"][template][method]["x-permission"]
