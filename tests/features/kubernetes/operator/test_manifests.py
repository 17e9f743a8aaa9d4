"""What a flow adds to the chart's template of a pod."""

from vgd_kernel.features.kubernetes.operator.manifests import stateful_set
from vgd_kernel.features.kubernetes.operator.spec import read_spec


def test_placement_image_resources_and_secrets_of_a_flow_reach_its_pods_alone():
    worker = {"image": "worker", "args": ["vgd"], "env": [], "resources": {"limits": {"cpu": 1}}}
    pod = {"containers": [worker], "volumes": [], "nodeSelector": {"a": "1"}, "tolerations": [{}]}
    template, reference = {"metadata": {}, "spec": pod}, {"name": "plant", "key": "token"}
    resource = {
        "metadata": {"name": "demo", "uid": "u"},
        "spec": {
            "image": "own",
            "resources": {"limits": {"nvidia.com/gpu": 1}},
            "placement": {"nodeSelector": {"gpu": "yes"}},
            "secrets": [{"variable": "TOKEN", "secretKeyRef": reference}],
        },
    }
    workers = stateful_set(resource, read_spec(resource), template, 3, "digest")
    own = workers["spec"]["template"]["spec"]
    container = own["containers"][0]
    assert (own["nodeSelector"], own["tolerations"]) == ({"gpu": "yes"}, [{}])
    assert (container["image"], container["resources"]) == ("own", resource["spec"]["resources"])
    assert container["env"][0]["valueFrom"] == {"secretKeyRef": reference}
    assert workers["metadata"]["ownerReferences"][0]["uid"] == "u"
    assert (worker["env"], worker["args"], pod["volumes"]) == ([], ["vgd"], [])
