"""REST route that lists the values that an item hides from viewers, and releases them."""

import asyncio
from typing import Any

from vgd_server.access import allowed
from vgd_server.base import Body, VGDHandler
from vgd_server.viewers import Mask, mask_of

from vgd_kernel.app import Platform
from vgd_kernel.features.audit.extension import note_change
from vgd_kernel.features.hub.releases import ReleaseTable, digest_of
from vgd_kernel.features.hub.routes.item_code import Part, parts_of
from vgd_kernel.features.hub.routes.plain_secrets import requested_item
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.security.hidden_values import hidden_values


class ReleaseBody(Body):
    """The IDs of the values to release, and of those to hide again."""

    release: tuple[str, ...] = ()
    hide: tuple[str, ...] = ()


class HiddenValuesHandler(VGDHandler):
    """Only for members of the space who can edit the item, and so can already read its values."""

    @allowed("spaces:share")
    async def get(self) -> None:
        self.answer({"values": list((await self._rows()).values())})

    @allowed("spaces:share")
    async def post(self) -> None:
        rows, body = await self._rows(), self.body(ReleaseBody)
        ids = (*body.release, *body.hide)
        if not rows.keys() >= set(ids):
            raise FlowError(
                "This item has no hidden value with that ID. Its code may have changed, so list "
                "the hidden values again."
            )
        for row in (rows[id] for id in body.release):
            if row["is_stored"]:
                raise FlowError(
                    f"The value in {row['place']} ({row['name']}) is a stored secret, so it cannot "
                    "be released."
                )
        table = (await self.platform()).store[ReleaseTable]
        await asyncio.to_thread(table.change, body.release, body.hide)
        before = {id: _state(rows[id]) for id in ids}
        for id in ids:
            rows[id]["is_released"] = id not in body.hide
        after = {id: _state(rows[id]) for id in ids}
        name = self.get_query_argument("name")
        note_change(self, {"name": name, "before": before, "after": after})
        self.answer({"values": list(rows.values())})

    async def _rows(self) -> dict[str, dict[str, Any]]:
        kind, name = await requested_item(self, "change")
        platform = await self.platform()
        _, parts = await parts_of(platform, kind, name)
        return await asyncio.to_thread(_rows_by_id, platform, parts, await mask_of(self))


def _state(row: dict[str, Any]) -> str:
    return "released" if row["is_released"] else "hidden"


def _rows_by_id(platform: Platform, parts: list[Part], mask: Mask) -> dict[str, dict[str, Any]]:
    """Describe each hidden value at its first place. The text of a secret is left out."""
    salt = platform.store.cluster_id()
    # The mask ignores very short secrets and the variables of deployments.
    stored = {text for each in (platform.secrets.export() or {}).values() for text in each.values()}
    rows: dict[str, dict[str, Any]] = {}
    for part in parts:
        for hidden in hidden_values(part.content, part.flow):
            id = digest_of(hidden.value, salt)
            is_stored = hidden.value in stored or mask.is_stored(hidden.value)
            row = {
                "id": id,
                "place": part.place,
                "name": hidden.name,
                "value": hidden.value,
                "is_stored": is_stored,
                "is_released": mask.is_released(hidden.value),
            }
            rows.setdefault(id, row)
            if hidden.is_secret or is_stored:
                rows[id] |= {"value": None, "place": part.place, "name": hidden.name}
    return rows


ROUTES = [("/hidden-values", HiddenValuesHandler)]
