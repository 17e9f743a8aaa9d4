"""`Deployment.chat`: a chat with a deployed flow."""

from __future__ import annotations

from typing import TYPE_CHECKING

from vgd_kernel.features.deployments.notebook.base_deployment import BaseDeployment, deployed_id
from vgd_kernel.toolkit.builder.symbols import NodeId

if TYPE_CHECKING:
    from vgd_kernel.features.ai.notebook.chat import Chat


class DeploymentChat(BaseDeployment):
    """Adds `Deployment.chat`."""

    def chat(self, node: str | NodeId | None = None, *, height: int = 480) -> Chat:
        """Return a chat with the *chat in* node, optionally by name; see `Flow.chat`.

        Raises:
            UnknownNodeError: The deployed flow has no matching node, or more than one.
        """
        from vgd_kernel.features.ai.notebook.chat import Chat
        from vgd_kernel.features.ai.notebook.chat_wiring import chat_in_of

        id = chat_in_of(self._deployed_flow(), deployed_id(node) if node else None)
        return Chat(lambda question, args: self.ask(id, question, **args), height=height)
