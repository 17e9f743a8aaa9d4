"""The chart's files agree with each other and with the code."""

import json
import re
import subprocess

import chart_values
import jsonschema
import pytest
import yaml
from kube.control_plane import CHART, ROOT

from vgd_kernel.features.hub.web_service.chart_values import hub_values
from vgd_kernel.features.hub.web_service.space_pods import (
    mount_user_claim,
    objects_of,
    slug,
    user_claims,
)
from vgd_kernel.features.kubernetes.operator import manifests
from vgd_kernel.features.kubernetes.operator.document import Needs, deployment_request
from vgd_kernel.features.kubernetes.operator.spec import FlowSpec, ResourceError, read_spec
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.checks.validation import check
from vgd_kernel.model.rights import ROLES
from vgd_kernel.settings import PROCESS_VARIABLES, Settings, read_settings

needs_helm = pytest.mark.needs("helm")


def helm_template(*values, is_upgrade=False):
    command = ["helm", "template", "vgd", str(CHART), "--namespace=jhub"]
    options = [f"--set={value}" for value in values] + ["--is-upgrade"] * is_upgrade
    return subprocess.run([*command, *options], capture_output=True, text=True, check=False)


MAIL = "smtp://reports:marker@mail.example"


@pytest.fixture(scope="module")
def rendered():
    values = ("hub.enabled=true", "hub.spaces.filesClaim=homes", "env.VGD_JOURNAL_SIZE=1000000")
    done = helm_template(*values, "crd.install=false", f"env.VGD_MAIL_SERVER={MAIL}")
    assert done.returncode == 0, done.stderr
    return {(o["kind"], o["metadata"]["name"]): o for o in yaml.safe_load_all(done.stdout) if o}


def variables(workload):
    rows = workload["spec"]["template"]["spec"]["containers"][0]["env"]
    return {row["name"]: row["value"] for row in rows if "value" in row}


def test_the_generated_files_are_up_to_date():
    for file, content in chart_values.generated().items():
        assert file.read_text("utf-8") == content, "run python tests/tools/chart_values.py"


def test_the_chart_has_the_version_of_the_package():
    about = yaml.safe_load((CHART / "Chart.yaml").read_text("utf-8"))
    version = json.loads((ROOT / "package.json").read_text("utf-8"))["version"]
    assert (about["version"], about["appVersion"]) == (version, version)


def test_the_definition_and_the_operator_know_the_same_fields_and_defaults():
    schema = FlowSpec.model_json_schema()

    def resolved(field):
        field = field.get("anyOf", [field])[0]
        field = schema["$defs"].get(field.get("$ref", "").rpartition("/")[2], field)
        below = {name: {**resolved(f), **f} for name, f in field.get("properties", {}).items()}
        return {"properties": below, "items": resolved(field["items"]) if "items" in field else {}}

    def defaults(tree):
        return {path: field.get("default") or None for path, field in chart_values.fields(tree)}

    model = resolved(schema)
    model["properties"]["nodes"]["items"] = resolved(schema["$defs"]["InlineNode"])
    model["properties"]["secrets"]["items"] = resolved(schema["$defs"]["SecretUse"])
    assert defaults(model) == defaults(chart_values.spec_schema())


def test_the_resources_in_the_guide_fit_the_definition():
    cells = json.loads((ROOT / "notebooks/5_administration/4_k8s.ipynb").read_bytes())["cells"]
    text = "".join(line for cell in cells for line in cell["source"])
    hello, plant, _hub, chart = (
        yaml.safe_load(b) for b in re.findall("```yaml\n(.*?)```", text, re.S)
    )
    jsonschema.validate(chart, chart_values.schema())
    for resource in (hello, plant):
        jsonschema.validate(resource["spec"], chart_values.spec_schema())
    flow = deployment_request("hello", read_spec(hello), None, limit_bytes=10_000)["flow"]
    assert check(FlowDocument(flow), installed()) == ()


def test_every_variable_that_the_chart_sets_is_a_setting():
    text = "".join(file.read_text("utf-8") for file in CHART.rglob("*.*"))
    parts = Settings.model_fields.values()
    known = {f"VGD_{name.upper()}" for part in parts for name in part.annotation.model_fields}
    assert set(re.findall(r"\bVGD_[A-Z_]*[A-Z]\b", text)) <= known | set(PROCESS_VARIABLES)


@needs_helm
def test_a_misspelt_value_is_refused():
    assert "maxFlowByte" in helm_template("operator.maxFlowByte=1").stderr


@needs_helm
def test_code_is_confined_by_default_and_sees_the_secrets_of_its_flow(rendered, tmp_path):
    server = read_settings(tmp_path, variables(rendered["StatefulSet", "vgd-server"]))
    visible = server.sandbox.policy("deployments").visible({"FLOW_SECRET_1": "a", "HOME": "b"})
    assert (visible, server.store.journal_size) == ({"FLOW_SECRET_1": "a"}, 1_000_000)
    service = read_settings(tmp_path, variables(rendered["StatefulSet", "vgd-spaces"]))
    assert service.sandbox.policy("spaces").confined


@needs_helm
def test_the_pods_of_flows_and_spaces_do_not_get_the_mail_server(rendered):
    assert not [
        key for key, each in rendered.items() if key[0] == "ConfigMap" and MAIL in str(each)
    ]
    service = variables(rendered["StatefulSet", "vgd-spaces"])
    assert service["VGD_MAIL_SERVER"] == MAIL
    assert re.fullmatch(r"http://vgd-spaces\.[\w-]+\.svc:8814", service["VGD_HUB_RELAY_URL"])


@needs_helm
def test_the_values_for_the_hub_lead_to_the_service_of_the_chart(rendered, tmp_path):
    values = hub_values("vgd", "jhub", ["ada"])
    service = rendered["Service", "vgd-spaces"]["spec"]
    port = service["ports"][0]["port"]
    assert values["hub"]["services"]["vgd"]["url"] == f"http://vgd-spaces.jhub.svc:{port}"
    way, _webhooks = values["singleuser"]["networkPolicy"]["egress"]
    assert way["to"][0]["podSelector"]["matchLabels"].items() <= service["selector"].items()
    settings = read_settings(tmp_path, variables(rendered["StatefulSet", "vgd-spaces"]))
    assert settings.hub.hub_roles == {f"vgd-{role}": (role,) for role in ROLES}
    assert set(settings.hub.hub_roles) <= set(values["hub"]["loadRoles"])


@needs_helm
def test_a_space_mounts_the_folder_of_its_owner_and_keeps_its_variables_in_a_secret(rendered):
    spec = json.loads(rendered["ConfigMap", "vgd-spaces"]["data"]["space.json"])
    secret, service, pods = objects_of("space-a", "ada@plant.org", spec, {"KEY": "hidden"})
    template = pods["spec"]["template"]
    mounts = {
        m["name"]: m.get("subPath") for m in template["spec"]["containers"][0]["volumeMounts"]
    }
    assert re.fullmatch("ada-plant-org---[0-9a-f]{8}", mounts["files"])
    assert service["spec"]["selector"].items() <= template["metadata"]["labels"].items()
    assert "KEY" in secret["data"]
    assert "hidden" not in json.dumps(pods)


def test_every_name_of_a_space_becomes_another_name_of_kubernetes():
    names = ["ada", "Ada", "@ada", "a--da", "ada-", "../ada", "1", "李", "a" * 99, "a" * 100]
    slugs = {slug(name, 46) for name in names}
    assert len(slugs) == len(names)
    assert all(re.fullmatch("[a-z]([-a-z0-9]{0,44}[a-z0-9])?", each) for each in slugs)


@needs_helm
def test_a_flow_that_stores_data_gets_volumes_and_keeps_them(rendered):
    template = json.loads(rendered["ConfigMap", "vgd-operator"]["data"]["worker-pod.json"])

    def workers(stores_data, before=None, **storage):
        resource = {"metadata": {"name": "a", "uid": "u"}, "spec": {"storage": storage}}
        spec = read_spec(resource)
        manifests.check_storage(spec, before)
        claim = manifests.claim_for(spec, Needs(stores_data), template, before)
        return manifests.stateful_set(resource, spec, template, 1, "", claim=claim)

    assert manifests.claim_in(workers(False)) is None
    assert workers(True, mode="never") == workers(False)
    assert workers(False, mode="always") == workers(True) != workers(False)
    large = workers(True, size="5Gi", storageClass="fast")
    claim = manifests.claim_in(large)["spec"]
    assert (claim["resources"]["requests"]["storage"], claim["storageClassName"]) == ("5Gi", "fast")
    assert workers(False, large) == workers(True, large, size="5Gi") == large
    for change in ({"size": "6Gi"}, {"storageClass": "slow"}, {"mode": "never"}):
        with pytest.raises(ResourceError, match="already have"):
            workers(True, large, **change)


@needs_helm
def test_a_space_mounts_only_its_owners_claim_and_serves_webhooks(rendered):
    def claim(name, **notes):
        annotations = {f"hub.jupyter.org/{key}": value for key, value in notes.items()}
        return {"metadata": {"name": name, "creationTimestamp": "", "annotations": annotations}}

    claims = [claim("a", username="Ada"), claim("b", username="Ada", servername="gpu"), claim("c")]
    assert user_claims(claims) == {"Ada": "a"}
    spec = json.loads(rendered["ConfigMap", "vgd-spaces"]["data"]["space.json"])
    _, service, pods = objects_of("space-a", "Ada", spec, {})
    assert {"name": "http", "port": 1880, "targetPort": "http"} in service["spec"]["ports"]
    assert variables(pods)["VGD_HTTP_HOST"] == "0.0.0.0"
    mount_user_claim(template := pods["spec"]["template"], "Ada", "a")
    ((term,),) = template["spec"]["affinity"]["podAffinity"].values()
    assert term["labelSelector"]["matchLabels"].items() <= template["metadata"]["labels"].items()
    both = ("hub.enabled=true", "hub.spaces.userClaims=true", "hub.spaces.filesClaim=homes")
    assert "only one" in helm_template(*both).stderr


@needs_helm
def test_values_that_would_fail_later_are_refused_at_installation():
    wrong = (
        "worker.storage=5GB",
        "worker.shutdownDelaySeconds=-1",
        "hub.spaces.webhookUrl=https://{name}.org",
    )
    errors = helm_template(*wrong).stderr
    assert all(key in errors for key in ("storage", "shutdownDelaySeconds", "webhookUrl"))
    right = ("worker.storage=1.5Gi", "hub.spaces.webhookUrl=https://{service}.org")
    assert helm_template(*right).returncode == 0


def pod_templates(objects):
    """Return the template of each kind of pod, by the path of its values."""
    space = json.loads(objects["ConfigMap", "vgd-spaces"]["data"]["space.json"])
    return {
        "server": objects["StatefulSet", "vgd-server"]["spec"]["template"],
        "operator": objects["Deployment", "vgd-operator"]["spec"]["template"],
        "worker": json.loads(objects["ConfigMap", "vgd-operator"]["data"]["worker-pod.json"]),
        "hub": objects["StatefulSet", "vgd-spaces"]["spec"]["template"],
        "hub.spaces": objects_of("space-a", "ada", space, {})[2]["spec"]["template"],
    }


@needs_helm
@pytest.mark.parametrize("component", ["server", "operator", "worker", "hub", "hub.spaces"])
def test_a_component_takes_an_account_labels_annotations_and_volumes(component, rendered):
    values = [
        "serviceAccount.annotations.role=reader", "podLabels.team=lab", "podAnnotations.vault=on",
        "extraVolumes[0].name=ca", "extraVolumes[0].configMap.name=company",
        "extraVolumeMounts[0].name=ca", "extraVolumeMounts[0].mountPath=/etc/company",
    ]  # fmt: skip
    if component not in ("operator", "hub"):
        assert pod_templates(rendered)[component]["spec"]["automountServiceAccountToken"] is False
        values.append("serviceAccount.create=true")
    done = helm_template("hub.enabled=true", *(f"{component}.{value}" for value in values))
    assert done.returncode == 0, done.stderr
    objects = {(o["kind"], o["metadata"]["name"]): o for o in yaml.safe_load_all(done.stdout) if o}
    templates = pod_templates(objects)
    template = templates.pop(component)
    metadata, pod = template["metadata"], template["spec"]

    account = objects["ServiceAccount", pod["serviceAccountName"]]
    assert account["metadata"]["annotations"] == {"role": "reader"}
    assert "automountServiceAccountToken" not in pod
    assert (metadata["labels"]["team"], metadata["annotations"]["vault"]) == ("lab", "on")
    assert {"name": "ca", "configMap": {"name": "company"}} in pod["volumes"]
    assert {"name": "ca", "mountPath": "/etc/company"} in pod["containers"][0]["volumeMounts"]
    assert "company" not in json.dumps(templates)


@needs_helm
def test_an_existing_account_is_used_but_neither_created_nor_annotated():
    existing = "server.serviceAccount.name=vault-reader"
    lines = helm_template(existing).stdout.splitlines()
    uses = [line.strip() for line in lines if "vault-reader" in line]
    assert uses == ['serviceAccountName: "vault-reader"']
    refused = helm_template(existing, "server.serviceAccount.annotations.role=reader")
    assert "need serviceAccount.create=true" in refused.stderr


def access_of(rendered):
    """Return the sandbox of flow pods, and the peers that reach their HTTP port."""
    policy = rendered["NetworkPolicy", "vgd-worker"]["spec"]["ingress"]
    (rule,) = (each for each in policy if each.get("ports") == [{"port": "http"}])
    values = variables(rendered["StatefulSet", "vgd-server"])
    names = ("NODES", "READ", "WRITE", "OWNER_GRANTS")
    return [values.get(f"VGD_SANDBOX_{name}") for name in names], rule.get("from")


@needs_helm
def test_a_new_install_has_the_sandbox_of_a_new_hub_and_admits_only_its_namespace(rendered):
    assert access_of(rendered) == (["", "{folder}", "{output}", "true"], [{"podSelector": {}}])


@needs_helm
def test_an_upgrade_stops_until_the_values_state_the_sandbox_and_the_peers():
    former = ("sandbox.access=nodeTypes", "networkPolicy.webhooks=anywhere")
    for values in ((), former[:1], former[1:]):
        done = helm_template(*values, is_upgrade=True)
        assert done.returncode != 0
        assert all(f"--set {value}" in done.stderr for value in former)
    objects = yaml.safe_load_all(helm_template(*former, is_upgrade=True).stdout)
    (nodes, *paths), peers = access_of(
        {(o["kind"], o["metadata"]["name"]): o for o in objects if o}
    )
    assert ("http request" in nodes, paths, peers) == (True, [None] * 3, None)
