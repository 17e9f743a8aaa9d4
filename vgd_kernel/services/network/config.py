"""Settings of the network service."""

from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import AfterValidator, BaseModel, BeforeValidator, ConfigDict, Field, ValidationInfo

from vgd_kernel.services.network.basic_auth import BasicAuth
from vgd_kernel.services.network.cors import Cors, Texts
from vgd_kernel.toolkit.net.http import NetworkTimes
from vgd_kernel.toolkit.units.times import OptionalSeconds, Seconds


def _from_folder(path: Path, info: ValidationInfo) -> Path:
    return Path((info.context or {}).get("folder", ""), path.expanduser()).absolute()


def _as_tables(value: Any) -> Any:
    folders = value if isinstance(value, (list, tuple)) else [value]
    return [{"path": each} if isinstance(each, (str, Path)) else each for each in folders]


_SettingsPath = Annotated[Path, AfterValidator(_from_folder)]
"""A path that is relative to the folder of ``vgd.toml``."""


class StaticFolder(BaseModel):
    """A folder whose files are served on the flows' port."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    path: _SettingsPath
    """The folder, relative to ``vgd.toml``."""
    root: str = "/"
    """Path prefix of its files."""
    cors: Cors | None = None
    """CORS settings for its files; disabled if unset."""
    index: Texts = ("index.html",)
    """Files that are served for the URL of a folder."""
    extensions: Texts = ()
    """File extensions that URLs may omit, such as ``html``."""
    max_age_s: Seconds = Field(default=0.0, ge=0)
    """How long browsers may cache a file."""
    dotfiles: Literal["ignore", "folders", "allow"] = "ignore"
    """The dot names that are served: none, only those of folders, or all."""


class NetworkSettings(BaseModel):
    """The address, limits and timeouts of the HTTP server and network nodes."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    http_host: str = "127.0.0.1"
    """Address that http in and WebSocket nodes listen on; ``0.0.0.0`` for all interfaces."""
    http_port: int = Field(default=1880, ge=0, le=65535)
    """Port that http in and WebSocket nodes listen on, as in Node-RED. All deployments of a server
    are served there. If it is taken, or unset in a hub's space, they get another stable port, which
    ``vgd deploy`` prints."""
    http_public_url: str = Field(default="", pattern=r"^(https?://[^\s?#]+)?$")
    """Base URL that is shown for the routes of deployments, if clients reach ``http_port`` through
    a proxy or a Kubernetes Service."""
    http_worker_host: str = "127.0.0.1"
    """The ``http_host`` of labeled workers that start only after their flow is deployed, as on
    Kubernetes. It tells the server whether their webhooks will be open to the network."""
    drain_timeout_s: Seconds = Field(default=0.0, ge=0)
    """How long a worker that is asked to stop first finishes open requests and queued messages."""
    http_node_root: str = "/"
    """Path prefix for all http in and WebSocket nodes; ``/`` for none."""
    http_body_limit_bytes: int = Field(default=5 * 1024 * 1024, gt=0)
    """Maximum size of a JSON or form request body, in bytes; Node-RED's ``apiMaxLength``."""
    http_upload_limit_bytes: int = Field(default=512 * 1024 * 1024, gt=0)
    """Maximum size of any other request body, such as a file upload, in bytes."""
    http_node_cors: Cors | None = None
    """CORS settings for http in nodes: a table, or just the allowed origins (``*`` for all);
    disabled if unset. Node-RED's ``httpNodeCors``."""
    http_node_auth: BasicAuth | None = None
    """Username and password hash that everything below ``http_node_root`` requires: a table, or
    ``USER:HASH``. Node-RED's ``httpNodeAuth``."""
    http_trust_account: bool = True
    """Whether your account and root on this machine may open pages, chats, questions and published
    tools that have no password. A hub turns it off in its spaces."""
    http_static: Annotated[tuple[StaticFolder, ...], BeforeValidator(_as_tables)] = ()
    """Folders whose files are served where no flow answers: a path, or a list of paths or tables.
    Node-RED's ``httpStatic``."""
    http_static_auth: BasicAuth | None = None
    """Username and password hash that those files require. Node-RED's ``httpStaticAuth``."""
    https_cert: _SettingsPath | None = None
    """PEM file with the certificate chain. If set, ``http_port`` accepts only HTTPS."""
    https_key: _SettingsPath | None = None
    """PEM file with the unencrypted private key, unless ``https_cert`` contains it."""
    inbound_websocket_timeout_s: Seconds = Field(default=5.0, ge=0)
    """How long a WebSocket on a path that no node serves waits for one before it is closed."""
    tcp_message_queue_size: int = Field(default=1000, gt=0)
    """Maximum messages queued while a tcp request node connects; beyond it, the oldest is
    dropped."""
    socket_reconnect_s: Seconds = Field(default=10.0, gt=0)
    """Seconds before a TCP client reconnects."""
    mqtt_reconnect_s: Seconds = Field(default=5.0, gt=0)
    """Seconds before an MQTT client reconnects."""
    socket_timeout_s: OptionalSeconds = Field(default=None, gt=0)
    """Idle timeout for TCP connections, in seconds; none if unset."""
    http_user_agent: str = "VisualGridDev"
    """User-Agent of http request nodes, unless the message sets one."""
    http_request_timeout_s: Seconds = Field(default=120.0, gt=0)
    """HTTP request timeout in seconds, unless the message sets one."""

    @property
    def scheme(self) -> str:
        """``https`` or ``http``."""
        return "https" if self.https_cert or self.https_key else "http"

    def times(self) -> NetworkTimes:
        """Return the timeouts and limits as the service that nodes use."""
        return NetworkTimes(
            socket_reconnect_s=self.socket_reconnect_s,
            mqtt_reconnect_s=self.mqtt_reconnect_s,
            socket_timeout_s=self.socket_timeout_s,
            http_request_timeout_s=self.http_request_timeout_s,
            tcp_message_queue_size=self.tcp_message_queue_size,
        )
