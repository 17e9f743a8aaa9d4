"""What *write table* notes in a workbook's archive comment, which spreadsheet applications ignore.

They also drop the comment when they save the file, so the notes never describe an edited workbook.
"""

import hashlib
import json
import zipfile
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from vgd_kernel.features.tables.formats.xlsx.extent import Extent
from vgd_kernel.features.tables.migrations import extent_fields

_MAX_COMMENT_BYTES = 65_535
_PLACES, _TEMPLATE, _EXTENTS, _COPIED = "\0places", "\0template", "\0extents", "\0copied"
"""Keys beside the names of the sheets."""


@dataclass(slots=True)
class Notes:
    """The notes of one workbook.

    Attributes:
        titles: The titles of the sheets that were written here, by the name that was asked for.
        places: For each sheet that an earlier step has yet to add, the title that it will precede.
            The keys are digests, since that sheet may be meant for another file.
        template: The digest of the template from which the workbook has started.
        extents: The tables in the template's sheets, by their titles in lowercase.
        copied: The titles of the sheets that came from the template.
    """

    titles: dict[str, str] = field(default_factory=dict)
    places: dict[str, str] = field(default_factory=dict)
    template: str = ""
    extents: dict[str, Extent] = field(default_factory=dict)
    copied: list[str] = field(default_factory=list)

    @classmethod
    def of(cls, path: Path) -> Notes:
        """Read the notes of a file; they are empty if it has none."""
        try:
            with zipfile.ZipFile(path) as archive:
                stored = json.loads(archive.comment)
            places, template = dict(stored.pop(_PLACES, {})), str(stored.pop(_TEMPLATE, ""))
            extents = {x: Extent(*extent_fields(at)) for x, at in stored.pop(_EXTENTS, {}).items()}
            copied = list(map(str, stored.pop(_COPIED, ())))
            titles = {str(name): str(title) for name, title in stored.items()}
            return cls(titles, places, template, extents, copied)
        except OSError, ValueError, TypeError, AttributeError, zipfile.BadZipFile:
            return cls()

    def save(self, path: Path) -> None:
        entries: dict[str, object] = {**self.titles, _PLACES: self.places, _TEMPLATE: self.template}
        entries |= {_EXTENTS: self.extents, _COPIED: self.copied}
        if stored := {name: value for name, value in entries.items() if name and value}:
            with zipfile.ZipFile(path, "a") as archive:
                archive.comment = json.dumps(stored).encode()[:_MAX_COMMENT_BYTES]

    def place(self, name: str, title: str, earlier: Sequence[str], titles: Sequence[str]) -> int:
        """Return the position of a new sheet, and keep places before it for the earlier steps.

        Steps finish in any order, or in a later attempt of a run. A sheet goes to the end unless a
        place was kept for it, so the sheets that a workbook had before never move.

        Args:
            name: The name that was asked for.
            earlier: The names of the sheets of the steps that were added before this one.
            titles: The workbook's sheets.
        """
        positions = {each: position for position, each in enumerate(titles)}

        def position_of(name: str) -> int:
            return positions.get(self.places.get(_digest(name), ""), len(titles))

        position = position_of(name)
        self.places.pop(_digest(name), None)
        present = {each.casefold() for each in (*titles, title)}
        for other in earlier:
            is_missing = self.titles.get(other, other).casefold() not in present
            if is_missing and other != name and position_of(other) >= position:
                self.places[_digest(other)] = title
        return position


def _digest(name: str) -> str:
    return hashlib.sha256(name.encode(errors="replace")).hexdigest()[:12]
