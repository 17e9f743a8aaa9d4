"""Generates a node class for each type of an npm package: palette entry, form and help."""

from __future__ import annotations

import base64
import inspect
import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar

from pydantic import ConfigDict, Field, create_model

from vgd_kernel.features.community.forms import OwnForm
from vgd_kernel.features.community.help_text import markdown
from vgd_kernel.features.community.packages import Package
from vgd_kernel.model.catalog.community import Guest, PackageOrigin
from vgd_kernel.model.catalog.labels import Label
from vgd_kernel.model.node import FindService, NodeSpec, OutputsFrom
from vgd_kernel.services.nodejs.executable import NoNodeJsError

if TYPE_CHECKING:
    from vgd_kernel.features.community.catalogue import Catalogue

PLAIN_COLOR = "#DDDDDD"
"""The color of a type that declares none, or uses a color name."""

ICON_BYTES = 32_768
"""The largest icon that is sent with the palette. Node-RED's are 40 by 60 pixels."""

_IMAGES = {".svg": "svg+xml", ".png": "png", ".gif": "gif"}


class CommunityNode(Guest):
    """A node of an npm package; its fields take any value, as Node-RED's runtime does."""

    # A package's field may have the same name as one of ours, so only aliases are accepted.
    model_config = ConfigDict(populate_by_name=False)
    catalogue: ClassVar[Catalogue]

    def examine(self, service: FindService) -> Iterable[tuple[str, Exception]]:
        """Report a missing Node.js, with installation advice."""
        try:
            self.catalogue.installation.nodejs()
        except NoNodeJsError as error:
            yield (
                "type",
                ValueError(f"This node cannot run here; expected Node.js. {error}"),
            )


def guest_classes(
    package: Package, description: Mapping[str, Any], catalogue: Catalogue
) -> dict[str, type[Guest]]:
    """Return a package's node classes by type, given the output of ``describe.js``."""
    return {
        type_name: _guest_class(type_name, facts, package, catalogue)
        for type_name, facts in description["types"].items()
    }


def _guest_class(
    type_name: str, facts: Mapping[str, Any], package: Package, catalogue: Catalogue
) -> type[Guest]:
    form = OwnForm(facts)
    properties = form.properties()
    fields: dict[str, Any] = {
        "name" if key == "name" else f"field_{number}": (
            Any,
            Field(default=schema.pop("default"), alias=key, json_schema_extra=schema),
        )
        for number, (key, schema) in enumerate(properties.items())
    }
    own_help = facts.get("help", "")
    text = inspect.cleandoc(own_help) if facts.get("helpIsMarkdown") else markdown(own_help)
    source = (
        f"`{package.name}`" if package.script else f"the package `{package.name}` {package.version}"
    )
    cls = create_model(
        re.sub(r"\W|_", "", type_name.title()) or "Unnamed",
        __base__=CommunityNode,
        __module__=__name__,
        __doc__=f"{text}\n\nFrom {source}.".lstrip(),
        **fields,
    )
    cls.spec = _spec(type_name, facts, properties, package)
    cls.origin = replace(_origin(facts, package), credential_labels=form.credential_labels())
    cls.credential_fields = {
        each["key"]: "password" if each["isSecret"] else "text" for each in facts["credentials"]
    }
    cls.needed_credentials = tuple(c["key"] for c in facts["credentials"] if c["isRequired"])
    cls.catalogue = catalogue
    return cls


def _spec(
    type_name: str, facts: Mapping[str, Any], fields: Mapping[str, Any], package: Package
) -> NodeSpec:
    is_config = facts["category"] == "config"
    outputs = OutputsFrom("outputs") if "outputs" in fields else facts["outputs"]
    if outputs is None:  # an outline does not know them
        outputs = OutputsFrom("wires", "length")
    labels = (text for text in facts["labels"] if text.strip() and "undefined" not in text)
    return NodeSpec(
        type=type_name,
        category=facts["category"] or package.name,
        color=_color(facts["color"]),
        icon="package",
        label=facts["paletteLabel"],
        labels=tuple(map(Label, dict.fromkeys(labels))),
        inputs=1 if not is_config and (facts["inputs"] or "inputs" in fields) else 0,
        outputs=0 if is_config else outputs,
        output_labels=tuple(facts["outputLabels"]) if any(facts["outputLabels"]) else (),
        align_right=facts["alignRight"],
        config=is_config,
        tags=(package.name,),
    )


def _color(css: str) -> str:
    """Convert a CSS color to ``#RRGGBB``."""
    css = css.strip().upper()
    if match := re.fullmatch(r"#([0-9A-F]{3})[0-9A-F]?", css):
        return "#" + "".join(digit * 2 for digit in match[1])
    if re.fullmatch(r"#[0-9A-F]{6}([0-9A-F]{2})?", css):
        return css[:7]
    if match := re.match(r"RGBA?\(\s*(\d+)[\s,]+(\d+)[\s,]+(\d+)", css):
        return "#" + "".join(f"{min(int(part), 255):02X}" for part in match.groups())
    return PLAIN_COLOR


def _origin(facts: Mapping[str, Any], package: Package) -> PackageOrigin:
    icon, html = facts["icon"], Path(facts["html"])
    file = html.parent / "icons" / (Path(icon).name or "none")
    url = _data_url(file.with_suffix(".svg")) or _data_url(file)  # Node-RED prefers SVG, too
    folder = str(package.folder)
    return PackageOrigin(package.name, package.version, folder, facts["set"], str(html), icon, url)


def _data_url(file: Path) -> str:
    with suppress(OSError, KeyError, ValueError):
        kind = _IMAGES[file.suffix.lower()]
        if file.stat().st_size <= ICON_BYTES:
            return f"data:image/{kind};base64,{base64.b64encode(file.read_bytes()).decode()}"
    return ""
