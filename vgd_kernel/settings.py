"""Settings from ``vgd.toml`` and ``VGD_*``, state folder paths, and the process environment.

A setting ``NAME`` of any service is the variable ``VGD_NAME`` and, in the table of its service,
the key ``name`` of ``vgd.toml`` in the server's folder; the environment wins. A job reads the
file of its own folder over that of its server.
"""

from __future__ import annotations

import logging
import os
import tomllib
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar, get_args

from pydantic import BaseModel, ConfigDict, Field, SecretStr, ValidationError, create_model

from vgd_kernel.feature import parts, unique
from vgd_kernel.model.errors import PlatformError, wanted
from vgd_kernel.services.cluster.config import ClusterSettings
from vgd_kernel.services.cluster.mesh_config import MeshSettings
from vgd_kernel.services.confinement.config import SandboxSettings
from vgd_kernel.services.contexts.config import ContextSettings
from vgd_kernel.services.flows import FlowSettings
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.nodejs.config import NodeJsSettings
from vgd_kernel.services.rights import RightsSettings
from vgd_kernel.services.secrets.config import SecretSettings
from vgd_kernel.services.states.origin import name_of_state
from vgd_kernel.services.store.config import StoreSettings
from vgd_kernel.services.telemetry.config import TelemetrySettings
from vgd_kernel.system.host import reload_time_zone, state_home
from vgd_kernel.system.host import whole_environment as whole_environment
from vgd_kernel.toolkit.security.confinement import listed

FILE = "vgd.toml"
SERVER_FOLDER_VARIABLE = "VGD_SERVER_FOLDER"
TASK_VARIABLE = "VGD_DASK_TASK"
SUPPLIED_SECRET_PREFIX = "VGD_SECRET_VALUE_"  # noqa: S105 - the start of a variable's name

PROCESS_VARIABLES = {
    "VGD_SERVER_URL": (
        "Base URL of the Jupyter server that kernels and commands connect to. Detected "
        "automatically in processes that a server started."
    ),
    "VGD_SERVER_TOKEN": "API token for that server.",
    "VGD_SECRET_VALUE_NAME": "Value of the secret NAME in a local run, such as in CI.",
    SERVER_FOLDER_VARIABLE: "Folder whose `vgd.toml` a job's run inherits. Set by the job.",
    "VGD_WRITTEN": "File that lists the files that a job's run writes. Set by file-triggered jobs.",
    "VGD_RETRY_OF": "ID of the run that a retry from a node continues. Set by the job.",
    "VGD_REPEAT_ITEMS": "The items of loops that a run repeats, as JSON. Set by the job.",
    "VGD_FILLS": "IDs of the failed runs for the same past due time. Set by the job.",
    "VGD_NEW_RUN": "Present if a run may append other rows than those runs did. Set by the job.",
    "VGD_WATERMARKS": "File with the watermarks of a job's incremental loads. Set by the job.",
    "VGD_DATASETS": "Files that list the datasets of a job's run. Set by the job.",
    "VGD_TYPED_FIELDS": "The references to secrets in a flow on a worker. Set by the job.",
    "VGD_APPENDS": "File that lists the rows that a job's run has appended. Set by the job.",
    "VGD_RUN_FOLDER": "Folder of a job's run, for its notebook's output files. Set by the job.",
    "VGD_NOTEBOOK_SECRETS": "Named secrets of a notebook that runs on a worker. Set by the job.",
    "VGD_NOTEBOOK": "Absolute path of the notebook that a job executes. Set by the job.",
    "VGD_DUE_TIME": "Due time of a job's run, in ISO 8601 in the job's time zone. Set by the job.",
    "VGD_RECORD_PANDAS": "Turns on the recording of a notebook's pandas steps. Set by the job.",
    "VGD_DUE_PARAMETER": "Name of the parameter that receives the due time. Set by the job.",
    "VGD_RUN_SINCE": "Start time of a job's run, as a Unix timestamp. Set by the job.",
    TASK_VARIABLE: "Present in a job or item on a Dask worker, whose steps then stay there.",
    "VGD_DEVICE_NAME": "Name of the device, for a flow on a device group. Set by the deployment.",
}
"""Variables that are not settings, but give a process its server, secrets, job or device."""

_SECRET_PREFIXES = (
    "JUPYTERHUB_", "JPY_", "JUPYTER_TOKEN", "VGD_SERVER_", "VGD_INFLUX_", "VGD_VAULT_RELAY",
    "VGD_ASSISTANT_KEY", SUPPLIED_SECRET_PREFIX,
)  # fmt: skip

_DATA_LOCATIONS = ("context_stores", "default_store", "file_working_directory", "palette_dir")
"""A job inherits neither these nor ``[store]``: it has the data of the notebooks in its folder."""

_REPLACES = {
    "vault_address": "vault_",
    "mail_server": "mail_",
    "assistant_model": "assistant_",
}
"""A job's own file that has one of these keys inherits no key with that prefix.

For example, the login for the server's Vault must not be sent to another one.
"""

TableT = TypeVar("TableT", bound=BaseModel)

_FEATURE_TABLES: dict[type[BaseModel], str] = {
    model: name for part in parts("settings") for name, model in part.TABLES.items()
}
unique("settings table", ((name, model.__module__) for model, name in _FEATURE_TABLES.items()))

if TYPE_CHECKING:
    _FeatureSettings = BaseModel
else:
    _FeatureSettings = create_model(
        "FeatureSettings",
        __config__=ConfigDict(defer_build=True),
        **{name: (model, Field(default_factory=model)) for model, name in _FEATURE_TABLES.items()},
    )


class Settings(_FeatureSettings):
    """The tables of the core, and those that features declare as ``TABLES`` in ``settings.py``."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    store: StoreSettings = Field(default_factory=StoreSettings)
    """Storage location and retention."""
    cluster: ClusterSettings = Field(default_factory=ClusterSettings)
    """The workers that run deployments."""
    mesh: MeshSettings = Field(default_factory=MeshSettings)
    """How machines discover and monitor each other."""
    flows: FlowSettings = Field(default_factory=FlowSettings)
    """Limits and permissions of nodes."""
    sandbox: SandboxSettings = Field(default_factory=SandboxSettings)
    """The code that is sandboxed, and the sandbox's rules."""
    network: NetworkSettings = Field(default_factory=NetworkSettings)
    """Where flows are reached over the network."""
    context: ContextSettings = Field(default_factory=ContextSettings)
    """Where context values are stored."""
    rights: RightsSettings = Field(default_factory=RightsSettings)
    """Roles and permissions for the REST API."""
    secrets: SecretSettings = Field(default_factory=SecretSettings)
    """The secrets that can be read from variables, files and Vault."""
    nodejs: NodeJsSettings = Field(default_factory=NodeJsSettings)
    """The Node.js that runs community nodes, and their install location."""
    telemetry: TelemetrySettings = Field(default_factory=TelemetrySettings)
    """How metrics, logs, traces and alerts are exported."""

    def __getitem__(self, table: type[TableT]) -> TableT:
        """Return a feature's table, given its class: ``settings[HealingSettings]``."""
        values: TableT = getattr(self, _FEATURE_TABLES[table])
        return values

    def value(self, name: str) -> Any:
        """Return a setting by its name, which is unique among all tables; None when there is none.

        For the rare setting of a feature that matters to code which does not require that feature.
        """
        return next((getattr(table, name) for _, table in self if name in vars(table)), None)

    def with_values(self, overrides: Mapping[str, Mapping[str, Any]]) -> Settings:
        """Return a copy with command-line overrides applied. None values are ignored.

        Args:
            overrides: The values, by table and name.

        Raises:
            PlatformError: A value is invalid.
        """
        data = self.model_dump(exclude_unset=True)  # what is left at its default stays unset
        for table, values in overrides.items():
            changes = {key: value for key, value in values.items() if value is not None}
            data.setdefault(table, {}).update(changes)
        return _validated(data)


def read_settings(root: Path, environment: Mapping[str, str] | None = None) -> Settings:
    """Return the settings of a server.

    Args:
        root: The server's folder, which may contain ``vgd.toml``.
        environment: The variables. Defaults to those of the process.

    Raises:
        PlatformError: The file cannot be read, or a value is invalid.
    """
    environment = os.environ if environment is None else environment
    data = _read_file(root / FILE)
    server = environment.get(SERVER_FOLDER_VARIABLE)
    if server and Path(server) != root.resolve():
        for table, values in _server_values(Path(server), environment).items():
            if table != "store" and isinstance(own := data.get(table, {}), dict):
                replaced = tuple(_REPLACES[key] for key in own.keys() & _REPLACES.keys())
                replaced += _DATA_LOCATIONS
                data[table] = {k: v for k, v in values.items() if not k.startswith(replaced)} | own
    return _with_variables(data, root, environment)


def server_state_dir() -> Path | None:
    """Return the state folder that the server has set, if this process runs one of its jobs."""
    server = os.environ.get(SERVER_FOLDER_VARIABLE)
    values = _server_values(Path(server), os.environ) if server else {}
    folder: Path | None = values.get("store", {}).get("state_dir")
    return folder and folder.resolve()


def _server_values(folder: Path, environment: Mapping[str, str]) -> dict[str, Any]:
    """Return a folder's settings, with relative paths resolved against that folder."""

    def anchored(key: str, value: Any) -> Any:
        match key, value:
            case _, dict():
                return {name: anchored(name, each) for name, each in value.items()}
            case _, tuple() | list():
                return [anchored(key, each) for each in value]
            case _, Path():
                return folder / value.expanduser()
            case "secret_folders", str():
                return [str(folder / each) for each in listed(value)]
            case "node", str() if Path(value).name != value:  # a bare name is found on PATH
                return str(folder / Path(value).expanduser())
        return value

    settings = _with_variables(_read_file(folder / FILE), folder, environment)
    return dict(anchored("", settings.model_dump(exclude_unset=True)))


def _with_variables(data: dict[str, Any], root: Path, environment: Mapping[str, str]) -> Settings:
    variables = {name: environment[name] for name in environment if name.startswith("VGD_")}
    for variable, table, name in _setting_variables():
        if value := variables.get(variable):
            data.setdefault(table, {})[name] = value
    return _validated(data, root) if data else _default_settings()


@cache
def _setting_variables() -> list[tuple[str, str, str]]:
    """Return the variable, the table and the name of each setting."""
    models: dict[str, Any] = {name: each.annotation for name, each in Settings.model_fields.items()}
    return [
        (f"VGD_{name.upper()}", table, name)
        for table, model in models.items()
        for name in model.model_fields
    ]


@cache  # every run reads the settings twice
def _default_settings() -> Settings:
    """Return the defaults without building the validators, which would slow every script."""
    models: dict[str, Any] = {name: each.annotation for name, each in Settings.model_fields.items()}
    tables = {name: model.model_construct() for name, model in models.items()}
    return Settings.model_construct(_fields_set=set(), **tables)


def _validated(data: Mapping[str, Any], folder: Path = Path()) -> Settings:
    try:
        return Settings.model_validate(data, context={"folder": folder})
    except ValidationError as error:
        first = error.errors(include_url=False)[0]
        where = ".".join(str(part) for part in first["loc"])
        if first["type"] == "extra_forbidden" and len(first["loc"]) <= 2:  # only a file has these
            is_table = len(first["loc"]) == 1 and isinstance(first["input"], dict)
            unknown = f"table [{where}]" if is_table else f"setting {where}"
            tables = f" Settings go in the tables {', '.join(sorted(Settings.model_fields))}."
            raise PlatformError(
                f"Unknown {unknown} in {folder / FILE}. Correct or remove it."
                + (tables if len(first["loc"]) == 1 else "")
            ) from None
        name = f"VGD_{str(first['loc'][:2][-1]).upper()}"
        value = "" if "pass" in where or "_auth" in where else f" {first.get('input')!r}"
        raise PlatformError(
            f"Invalid value{value} for the setting {where}: expected "
            f"{wanted(first)}. Correct it on the command line, in the variable {name} or in "
            f"{folder / FILE}."
        ) from None


def _read_file(path: Path) -> dict[str, Any]:
    try:
        return tomllib.loads(path.read_text(encoding="utf-8"))
    except FileNotFoundError:
        return {}
    except (OSError, ValueError) as error:
        raise PlatformError(
            f"Cannot read {path}: {error}. It must be a TOML file with the tables "
            f"{', '.join(sorted(Settings.model_fields))}. Correct or remove it."
        ) from None


def state_folder(settings: Settings, root: Path) -> Path:
    """Return a server's state folder.

    Unless it is configured, each root folder gets a separate one in the user's state folder. See
    `vgd_kernel.services.states` for root folders that move.
    """
    if settings.store.state_dir is not None:
        return settings.store.state_dir.expanduser().resolve()
    return user_state_folder() / "servers" / name_of_state(root.resolve())


def revisions_file(settings: Settings) -> Path:
    """Return the file of all revisions of flow files; server and notebooks share it."""
    folder = settings.store.state_dir
    base = user_state_folder() if folder is None else folder.expanduser().resolve()
    return base / "revisions.sqlite"


def secrets_folder(settings: Settings) -> Path:
    """Return the folder of the user's secrets: the same for all server folders and kernels."""
    if settings.store.state_dir is not None:
        return settings.store.state_dir.expanduser().resolve() / "secrets"
    return user_state_folder() / "secrets"


def edge_folder(settings: Settings) -> Path:
    """Return the folder of this process's outboxes and caches that name no file."""
    return state_folder(settings, Path.cwd()) / "edge"


def tables_file(settings: Settings) -> Path:
    """Return the file of the table nodes: the same for all of the user's workers and kernels."""
    return secrets_folder(settings).parent / "tables.sqlite"


def ports_folder(settings: Settings) -> Path:
    """Return the folder in which the user's servers and runs record their HTTP ports."""
    return secrets_folder(settings).parent / "http-ports"


def models_folder(settings: Settings) -> Path:
    """Return the registry of trained models: the same for all of the user's servers and kernels."""
    return secrets_folder(settings).parent / "models"


def palette_folder(settings: Settings) -> Path:
    """Return the folder whose ``node_modules`` holds the community nodes of the user or space."""
    folder = settings.nodejs.palette_dir
    default = secrets_folder(settings).parent / "palette"
    return default if folder is None else folder.expanduser().resolve()


def security_folder(settings: Settings) -> Path:
    """Return the folder of the user's authority and identity."""
    return secrets_folder(settings).parent / "security"


def identity_folder(settings: Settings) -> Path:
    """Return the folder for this machine's certificate and key. It may not exist."""
    folder = settings.cluster.identity
    return security_folder(settings) / "identity" if folder is None else folder.expanduser()


def user_state_folder() -> Path:
    """Return the default root folder for this user's state."""
    return state_home(os.environ) / "visualgriddev"


def process_environment() -> dict[str, str]:
    """Return this process's environment variables as flows may see them.

    The platform's secrets, and the tokens that Jupyter and VGD hand to processes, are left out.
    """
    return {
        name: value
        for name, value in os.environ.items()
        if not name.startswith(_SECRET_PREFIXES) and name not in secret_variables()
    }


@cache
def secret_variables() -> frozenset[str]:
    """Return the variables that hold the platform's secrets: the settings of type `SecretStr`."""
    tables: list[Any] = [section.annotation for section in Settings.model_fields.values()]
    return frozenset(
        f"VGD_{name.upper()}"
        for table in tables
        for name, field in table.model_fields.items()
        if SecretStr in (field.annotation, *get_args(field.annotation))
    )


def drop_secret_variables() -> None:
    """Remove the platform's secrets from this process's environment, once its settings are read.

    Neither the code that it runs nor any process that it starts (kernels, terminals, workers, job
    runs, sandboxes) finds them there afterward.
    """
    for name in secret_variables():
        os.environ.pop(name, None)
    # Whoever may write a flow on a server could use them, and nobody could see or remove them.
    for name in [name for name in os.environ if name.startswith(SUPPLIED_SECRET_PREFIX)]:
        del os.environ[name]
        logging.getLogger(__name__).warning(
            "Ignoring %s: a server or worker takes no secrets from its environment. Store it with "
            "`vgd secret set`.",
            name,
        )


def supplied_secrets() -> dict[str, str]:
    """Return the named secrets that the environment gives a local run, by the variable's ending."""
    if SERVER_FOLDER_VARIABLE in os.environ:  # the run belongs to a server's job
        return {}
    return {
        name.removeprefix(SUPPLIED_SECRET_PREFIX): value
        for name, value in os.environ.items()
        if name.startswith(SUPPLIED_SECRET_PREFIX) and value
    }


def change_environment(changes: Mapping[str, str | None]) -> None:
    """Set variables of this process and of those that it starts; None removes one."""
    for name, value in changes.items():
        if value is None:
            os.environ.pop(name, None)
        else:
            os.environ[name] = os.fsdecode(value.encode(errors="replace"))  # in any locale
    if "TZ" in changes:
        reload_time_zone()
