"""Loads the plotly.js bundled with the Python package, with map data for offline use.

The server serves it too, so this module does not import pandas, as `page` does.
"""

from importlib.util import find_spec
from pathlib import Path


def plotly_script(*, has_maps: bool = True) -> str:
    """Return the script; plotly.js looks for outlines in ``PlotlyGeoAssets`` before its CDN."""
    spec = find_spec("plotly")
    assert spec is not None, "plotly is a dependency"
    code = (Path(str(spec.origin)).with_name("package_data") / "plotly.min.js").read_text("utf-8")
    if not has_maps:
        return code
    world = Path(__file__).with_name("world.json").read_text("utf-8").strip()
    return f"window.PlotlyGeoAssets = {{topojson: {{world_110m: {world}}}}};\n{code}"
