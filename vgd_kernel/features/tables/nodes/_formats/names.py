"""What the name of a column says about its digits."""

from __future__ import annotations

import re

_CODE_NAME = re.compile(
    r"(?:^|[\W_])(?:id|no|nr|key|zip|plz|sku|ean|isbn|icd\d*|tel|fax|version|section|chapter)\W*$"
    r"|(?:code|nummer|telephone|telefon)$|^phone$|\w[\W_]number$"
)


def is_code_name(name: object) -> bool:
    """Return whether a column name suggests identifiers: ``customerId``, ``postcode``."""
    return bool(_CODE_NAME.search(re.sub(r"([a-z])([A-Z])", r"\1 \2", str(name)).lower()))
