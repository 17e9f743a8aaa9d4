"""`Deployment.healing`: the notebook API for incidents, remedies and dead letters."""

from collections.abc import Mapping
from html import escape
from typing import Any

from vgd_kernel.features.deployments.notebook.base_deployment import BaseDeployment
from vgd_kernel.model import Message
from vgd_kernel.model.errors import ServerError
from vgd_kernel.notebook.cards import card
from vgd_kernel.notebook.server import connect
from vgd_kernel.services import typed_json
from vgd_kernel.services.base_client import Json
from vgd_kernel.services.client import Client

SHOWN = 10


class Healing:
    """Self-healing for one deployment, available as ``deployment.healing``.

    The remedies are ``restart_node``, ``reset_node``, ``restart_copy``, ``move_copy``, ``scale``,
    ``raise_limit``, ``pause_source``, ``open_circuit``, ``set_aside``, ``roll_back``,
    ``add_worker`` and ``restart_worker``. An action lists the data that it destroys as ``losses``.
    An action with losses waits until you call `apply`. Every method raises `ServerError` if the
    server rejects the request.

    Attributes:
        name: The deployment name.
    """

    def __init__(self, name: str, space: str = "") -> None:
        """Create a reference to a deployment without contacting the server."""
        self.name = name
        self.space = space

    def _server(self) -> Client:
        return connect(space=self.space) if self.space else connect()

    def incidents(self) -> list[Json]:
        """Return the incidents, newest first, each with a ``sentence`` and its ``actions``."""
        return list(self._server().healing(flow=self.name)["incidents"])

    def forecasts(self) -> list[Json]:
        """Return the worker resources whose usage is growing, and when they will run out."""
        return list(self._server().healing(flow=self.name)["forecasts"])

    def capacity(self) -> str:
        """Return a summary of how much more load the cluster can handle."""
        return str(self._server().healing(flow=self.name)["capacity"]["sentence"])

    def do(self, remedy: str, target: str = "", *, dry_run: bool = False) -> Json:
        """Run a remedy now and return the action.

        Args:
            remedy: One of the remedies listed in `Healing`.
            target: The node, tab, replica, partition, worker or connection, if there are several.
            dry_run: Report what would be done, without doing it.
        """
        return _succeeded(self._server().heal(self.name, remedy, target, dry_run=dry_run))

    def apply(self, action: str | Mapping[str, Any]) -> Json:
        """Apply a proposed, dry-run or planned action, given as an action or an ID."""
        return _succeeded(self._server().apply_action(_id(action)))

    def undo(self, action: str | Mapping[str, Any]) -> Json:
        """Undo an action. The platform will not repeat it automatically for a day."""
        return self._server().undo_action(_id(action))

    def rule(self, mode: str, remedy: str = "*") -> None:
        """Set the policy for one remedy, or for all remedies.

        Args:
            mode: ``allow``, ``ask``, ``rehearse`` (dry run), ``forbid`` (disable) or ``default``.
            remedy: One of the remedies listed in `Healing`.
        """
        self._server().set_healing_rule(mode, flow=self.name, remedy=remedy)

    def set_aside(self) -> list[Json]:
        """Return the dead-letter queue, oldest first, with ``id``, ``reason``, ``msg`` and more."""
        return [
            row | {"msg": typed_json.read(row["msg"])}
            for row in self._server().set_aside(self.name)
        ]

    def resend(
        self, message: int | Mapping[str, Any], msg: Message | None = None, *, node: str = ""
    ) -> None:
        """Resend a failed message and remove it from the dead-letter queue.

        Args:
            message: The message ID, or its row from `set_aside`, in which you can edit ``msg``.
            msg: A replacement message to send instead.
            node: The ID or name of a different node to send it to.
        """
        if msg is None and isinstance(message, Mapping) and message["is_whole"]:
            msg = message["msg"]
        replacement = None if msg is None else typed_json.write(msg)
        self._server().resend(self.name, _id(message), replacement, node=node)

    def resend_all(self, node: str = "") -> Json:
        """Resend the failed messages, oldest first, and remove them from the dead-letter queue.

        Args:
            node: The ID or name of the node whose messages to resend. The default is all nodes.

        Returns:
            The numbers of messages that were ``resent``, and that were ``skipped`` because only a
            preview was stored or their node is not running.
        """
        return self._server().resend_all(self.name, node)

    def drop(self, message: int | Mapping[str, Any]) -> None:
        """Delete a message from the dead-letter queue."""
        self._server().drop_set_aside(self.name, _id(message))

    def __repr__(self) -> str:
        return f"<Healing of {self.name!r}>"

    def _repr_html_(self) -> str:
        overview = self._server().healing(flow=self.name)
        failed = overview["set_aside"].get(self.name, 0)
        facts = {"mode": overview["mode"], "failed messages": failed}
        head = card(f"Healing of {self.name}", about=overview["capacity"]["sentence"], facts=facts)
        return f"{head}<ul>{''.join(map(_item, overview['incidents'][:SHOWN]))}</ul>"


class DeploymentHealing(BaseDeployment):
    """Adds `Deployment.healing`."""

    @property
    def healing(self) -> Healing:
        """The deployment's incidents, remedies and dead-letter queue."""
        return Healing(self.name, self.space)


def _item(incident: Json) -> str:
    """Return an incident with its actions; a table's cells would cut their sentences."""
    state = "Open" if incident["closed"] is None else "Resolved"
    actions = "".join(
        f"<li><code>{escape(action['id'])}</code> {escape(action['sentence'])}</li>"
        for action in incident["actions"]
    )
    return f"<li><b>{state}:</b> {escape(incident['sentence'])}<ul>{actions}</ul></li>"


def _id(thing: Any) -> Any:
    return thing["id"] if isinstance(thing, Mapping) else thing


def _succeeded(action: Json) -> Json:
    if action["state"] == "failed":
        raise ServerError(action["sentence"])
    return action
