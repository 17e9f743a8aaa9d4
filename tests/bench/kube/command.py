"""The parts that are measured on Kubernetes."""

from __future__ import annotations

from figures import Measure

from kube.faults import fault_rows, repair_rows
from kube.scaling import scaling_rows
from kube.spaces import space_rows

PARTS: dict[str, Measure] = {
    "kubernetes-scaling": scaling_rows,
    "kubernetes-faults": fault_rows,
    "kubernetes-repairs": repair_rows,
    "kubernetes-spaces": space_rows,
}
