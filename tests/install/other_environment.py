"""Cells for a kernel whose environment is not its server's; `test_other_kernel.py` runs them.

Only the kernel has the package ``roman`` and the node type ``twice``.
"""

import time

import vgd_kernel as vgd


def flow_of(name, node, **fields):
    flow = vgd.Flow(name)
    start = flow.add("inject", payload="7", payloadType="num", once=True)
    start >> flow.add(node, **fields) >> flow.add("debug", name="out")
    return flow


def square(msg):
    return {"payload": msg["payload"] ** 2}


def numeral(msg):
    import roman

    return {"payload": roman.toRoman(msg["payload"])}


def scheduled(target, **options):
    run = target.schedule("0 6 29 2 *", **options).run(timeout_s=180)
    return run["results"]["out"] if run["state"] == "succeeded" else run["state"]


def deployed(flow, **options):
    deployment = flow.deploy(**options)
    for _ in range(900):
        if messages := deployment.messages("out"):
            return messages[0]["payload"]
        if deployment.condition["state"] in ("degraded", "failed"):
            return "degraded"
        time.sleep(0.2)
    return deployment.status()


def everywhere(flow, **options):
    return flow.call(7)["payload"], deployed(flow, **options), scheduled(flow, **options)
