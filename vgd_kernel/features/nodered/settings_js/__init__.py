"""Applies Node-RED's ``settings.js`` to ``vgd serve``.

`reader` runs the file once. `translation` turns its data into VGD's settings. `http_middleware`
puts the guards and static files on the flows' port, with `tls`. `contexts` moves the values of a
``--state`` file into the stores of ``contextStorage``.
"""

from vgd_kernel.features.nodered.settings_js.reader import SettingsJs, read_settings_js
from vgd_kernel.features.nodered.settings_js.translation import apply_settings_js

__all__ = ("SettingsJs", "apply_settings_js", "read_settings_js")
