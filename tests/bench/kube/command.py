"""The parts that are measured on Kubernetes."""

from __future__ import annotations

from goals import Measure

from kube.faults import fault_rows, repair_rows
from kube.scaling import scaling_rows
from kube.spaces import space_rows

PARTS: dict[str, Measure] = {
    "kubernetes-scaling": scaling_rows,
    "kubernetes-faults": fault_rows,
    "kubernetes-repairs": repair_rows,
    "kubernetes-spaces": space_rows,
}

ABOUT = (
    "One run each, on {machine[cpu]}, {machine[cores]} cores: a real API server with its "
    "controllers, and processes for pods. Of 100 pods, 99 are only reported as ready."
)
