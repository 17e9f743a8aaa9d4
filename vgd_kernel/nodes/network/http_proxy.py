"""The http proxy node: proxy settings for http request nodes."""

from collections.abc import Mapping
from typing import Any, ClassVar, Literal
from urllib.parse import quote

from pydantic import Field

from vgd_kernel.model import Context, NodeSpec, text_field
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials


class HttpProxy(NodeWithCredentials):
    """Configures a proxy for **http request** nodes.

    - **URL**: `http://host:port`. The username and password are stored as credentials
    - **Bypass for these hosts**: hosts to connect to directly, such as `example.com`,
      `.example.com`, `*.example.com`, `example.com:8080` or `*`
    """

    spec = NodeSpec(
        type="http proxy",
        category="network",
        color="#C0C0C0",
        icon="gear",
        reaches="nothing",
        shares="settings",
        inputs=0,
        outputs=0,
        config=True,
        form={"noproxy": hint("Bypass for these hosts", widget="texts")},
    )
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {
        "username": "text",
        "password": "password",
    }

    url: Text = text_field("", title="URL", description="http://host:port")
    noproxy: list[Text] = Field(default_factory=list, title="Bypass proxy for")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Fill the list that older entries lack."""
        return {**raw, "noproxy": raw.get("noproxy") or []}

    def start(self, ctx: Context) -> None:
        """Only hold the config."""

    def address(self) -> str:
        """Return the URL with user and password."""
        user, password = self._credentials["username"], self._credentials["password"]
        scheme, separator, rest = self.url.partition("://")
        if not separator or not (user or password):
            return self.url
        return f"{scheme}://{quote(user, safe='')}:{quote(password, safe='')}@{rest}"
