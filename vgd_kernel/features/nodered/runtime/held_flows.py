"""The flows of a runtime, without their credentials: by id, as text, and with their digest."""

from __future__ import annotations

import hashlib
from collections.abc import Sequence

from vgd_kernel.features.nodered.runtime.long_texts import rewritten
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.services.json_text import write_json
from vgd_kernel.services.secrets.credentials import Change, CredentialSet


class HeldFlows:
    """Flows that nobody changes any more; others take their place as a whole.

    Attributes:
        entries: The flows.
        text: Their compact JSON, when they were deployed: the next deployment needs less then.
        revision: Digest of that, 64 hex digits; empty until `revise`.
    """

    def __init__(self, entries: list[Entry], by_id: dict[str, Entry] | None = None) -> None:
        """Take flows, and these by id where that is known."""
        self.entries = entries
        self.text = b""
        self.revision = ""
        self._by_id = by_id

    @property
    def by_id(self) -> dict[str, Entry]:
        """The entries by their ids."""
        if self._by_id is None:
            self._by_id = _by_id(self.entries)
        return self._by_id

    def followed_by(self, entries: list[Entry], changes: Sequence[Change] | None) -> HeldFlows:
        """Return other flows, for less where only a few entries changed; see `few_changes`."""
        if changes is None:
            return HeldFlows(entries)
        return HeldFlows(entries, self.by_id | {new["id"]: new for _, _, new in changes})

    def write(self) -> bytes:
        """Return their compact JSON."""
        self.text = self.text or write_json(self.entries)
        return self.text

    def revise(
        self, before: HeldFlows | None = None, changes: Sequence[Change] | None = None
    ) -> None:
        """Make the revision; another thread may do it.

        Args:
            before: Flows that these follow in a deployment; the text is kept then.
            changes: Between the two; see `few_changes`.
        """
        old = b"" if before is None else before.text
        text = self.text or rewritten(old, changes, write_json) or self.write()
        self.revision = hashlib.sha256(text).hexdigest()
        self.text = b"" if before is None else text

    def document(self, credentials: CredentialSet) -> FlowDocument:
        """Return the flows with their credentials, as a run takes them."""
        if not credentials.values:
            return FlowDocument.adopt(self.by_id)
        return FlowDocument.adopt(_by_id(credentials.give(self.entries)))


def _by_id(entries: Sequence[Entry]) -> dict[str, Entry]:
    return {entry["id"]: entry for entry in entries}


__all__ = ("HeldFlows",)
