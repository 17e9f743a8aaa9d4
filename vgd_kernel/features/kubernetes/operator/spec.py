"""Models of a ``VisualGridDevflow``'s ``spec``; the chart's CRD documents and validates them."""

from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field, ValidationError
from pydantic.alias_generators import to_camel

from vgd_kernel.model.errors import FlowError


class ResourceError(FlowError):
    """A resource that cannot run as it is written.

    Attributes:
        reason: The cause as one word, for its condition and its event.
    """

    def __init__(self, reason: str, text: str) -> None:
        super().__init__(text)
        self.reason = reason


class _Part(BaseModel):
    # unknown fields are ignored: during an upgrade the definition is newer than the operator
    model_config = ConfigDict(frozen=True, alias_generator=to_camel, defer_build=True)


class KeyRef(_Part):
    """One key of a ConfigMap or a Secret."""

    name: str
    key: str


class InlineNode(_Part):
    """A node that is written in the resource."""

    type: str
    id: str = ""
    config: dict[str, Any] = Field(default_factory=dict)


class GitFile(_Part):
    """A file in a repository."""

    repository: str
    path: str
    ref: str = "HEAD"


class FlowFrom(_Part):
    """The source of the flow file."""

    config_map_key_ref: KeyRef | None = None
    url: str = ""
    git: GitFile | None = None
    authorization: KeyRef | None = None
    interval_seconds: int = 300


class SecretUse(_Part):
    """A key of a Secret, as a credential of a node or as a variable of the flow."""

    secret_key_ref: KeyRef
    node: str = ""
    credential: str = ""
    variable: str = ""


class Autoscaling(_Part):
    """The bounds and thresholds for the number of pods."""

    max_replicas: int
    min_replicas: int = 1
    queued_per_replica: int = 500
    latency_milliseconds: int = 250
    calm_seconds: int = 300


class PodPlacement(_Part):
    """The pods' scheduling constraints and offline behavior."""

    node_selector: dict[str, str] | None = None
    tolerations: list[dict[str, Any]] | None = None
    affinity: dict[str, Any] | None = None
    topology_spread_constraints: list[dict[str, Any]] | None = None
    when_alone: Literal["anywhere", "once"] = "anywhere"


class Rollout(_Part):
    """The strategy for replacing the running revision."""

    strategy: str = "at-once"
    duration_seconds: int | None = None
    shares: list[int] | None = None
    key: str | None = None
    accept: list[str] | None = None


class Storage(_Part):
    """The volume of each pod; empty fields default to the chart's values."""

    mode: Literal["auto", "always", "never"] = "auto"
    size: str = ""
    storage_class: str = ""


class FlowSpec(_Part):
    """The complete ``spec`` of a ``VisualGridDevflow``."""

    nodes: list[InlineNode] = Field(default_factory=list)
    connections: list[dict[str, Any]] = Field(default_factory=list)
    flow_from: FlowFrom | None = None
    environment: dict[str, str] = Field(default_factory=dict)
    secrets: list[SecretUse] = Field(default_factory=list)
    public: bool = False
    confirm: list[Literal["rejected", "all-messages", "discard-context"]] = Field(
        default_factory=list
    )
    replicas: int = 1
    autoscaling: Autoscaling | None = None
    placement: PodPlacement = Field(default_factory=PodPlacement)
    rollout: Rollout = Field(default_factory=Rollout)
    storage: Storage = Field(default_factory=Storage)
    image: str = ""
    resources: dict[str, Any] | None = None


def read_spec(resource: dict[str, Any]) -> FlowSpec:
    """Return the spec of a resource.

    Raises:
        ResourceError: It is not what this version's definition allows.
    """
    try:
        return FlowSpec.model_validate(resource.get("spec", {}))
    except ValidationError as error:
        first = error.errors(include_url=False)[0]
        field = ".".join(map(str, ("spec", *first["loc"])))
        raise ResourceError("InvalidSpec", f"{field}: {first['msg']}. Correct it.") from None
