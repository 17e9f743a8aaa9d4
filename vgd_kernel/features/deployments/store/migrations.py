"""The numbered migrations of stored deployments; a server runs them once, before it starts.

A new one goes at the end of `MIGRATIONS`. It reads and writes rows as JSON, because today's classes
may not fit them yet.
"""

import json
import logging
from contextlib import suppress
from pathlib import Path

from vgd_kernel.engine.folder_use import has_input
from vgd_kernel.features.deployments.origin import ROOT
from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.node import Node
from vgd_kernel.model.registry import installed
from vgd_kernel.services.store.stored_data import StoredData
from vgd_kernel.toolkit.runtime.folders import Input

_WHERE = "WHERE deployment = ? AND number = ?"

logger = logging.getLogger(__name__)


def _move_secrets(data: StoredData) -> None:
    """Move the literal secrets of revisions to the secret store, and erase them from the file."""
    database = data.store.database
    keys = database.read("SELECT deployment, number FROM revision WHERE NOT secretless")
    for key in keys:
        (texts,) = database.read(f"SELECT flow, environment FROM revision {_WHERE}", key)  # noqa: S608
        before = tuple(map(json.loads, texts))
        if (after := data.store[DeploymentTable].secretless(key[0], *before)) != before:
            with database.transaction() as connection:
                connection.execute(
                    f"UPDATE revision SET flow = ?, environment = ? {_WHERE}",  # noqa: S608
                    (*map(json.dumps, after), *key),
                )
    if keys:
        database.erase_old_content()


def _choose_one_folder(data: StoredData) -> None:
    """Give each revision the folder that has its files.

    Earlier releases looked for a missing file in the ``former`` folders of the origin, and then
    read it from the root folder.
    """
    database = data.store.database
    for *key, text in database.read("SELECT deployment, number, origin FROM revision"):
        origin = json.loads(text)
        former = origin.pop("former", [])
        own = origin.get("folder", ROOT)
        if own == ROOT and not former:
            continue
        ((flow,),) = database.read(f"SELECT flow FROM revision {_WHERE}", key)  # noqa: S608
        folder, lost = _folder_with_files(_nodes(json.loads(flow)), data.root, own, former)
        if folder != own:
            origin |= {"folder": folder, "renamed_from": []}
        if folder != own or lost:
            logger.warning(
                'Revision %s of "%s" uses only the files in %s from now on.%s',
                key[1], key[0], data.root / folder,
                f" Move these there: {', '.join(map(str, lost))}" if lost else "",
            )  # fmt: skip
        if folder != own or former:
            with database.transaction() as connection:
                update = f"UPDATE revision SET origin = ? {_WHERE}"  # noqa: S608
                connection.execute(update, (json.dumps(origin), *key))


def _nodes(flow: list[Entry]) -> list[Node]:
    registry, nodes = installed(), []
    for entry in FlowDocument(flow):
        with suppress(VgdError):  # such a node does not start
            if kind := registry.get(entry["type"]):
                nodes.append(kind.load(entry))
    return nodes


def _folder_with_files(
    nodes: list[Node], root: Path, own: str, former: list[str]
) -> tuple[str, list[Path]]:
    """Return the folder with most of the files that the nodes used, and those that are elsewhere.

    Files that they write count first, because a new empty one would go unnoticed.
    """
    files = {each for node in nodes for each in node.input_files() if not each.is_template}
    found: dict[str, list[Input]] = {folder: [] for folder in (own, *former, ROOT)}
    for file in files:
        places = (own, *former, ROOT) if file.access == "read" else (own, *former)
        place = next((each for each in places if has_input(root / each, file)), None)
        if place is not None and not (Path(file.name).anchor or file.name.startswith("~")):
            found[place].append(file)
    may_write = any(f.access != "read" for f in files) or any(n.runs_file_code() for n in nodes)
    # A flow that never wrote in the root folder could overwrite the files of others there.
    allowed = (own, *former) if may_write else (own, *former, ROOT)
    best = max(allowed, key=lambda at: (sum(f.access != "read" for f in found[at]), len(found[at])))
    return best, sorted(root / at / f.name for at in found if at != best for f in found[at])


MIGRATIONS = (_move_secrets, _choose_one_folder)
