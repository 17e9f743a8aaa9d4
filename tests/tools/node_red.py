"""Puts Node-RED's runtime and js-libp2p into this Python environment, so that no flow waits."""

import sys
from pathlib import Path

from vgd_kernel.equipment import js_libp2p
from vgd_kernel.features.community.installation import shared_runtime
from vgd_kernel.features.community.installed import installation
from vgd_kernel.features.libp2p.service import JS_LIBP2P
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.settings import read_settings

if __name__ == "__main__":
    try:
        settings = read_settings(Path.cwd())
        installation(settings).ensure_runtime(shared_runtime())
        js_libp2p(settings).install(JS_LIBP2P.shared)
    except PlatformError as error:
        sys.exit(str(error))
