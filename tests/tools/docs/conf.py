"""Sphinx's settings of the site that `make docs` builds."""

from __future__ import annotations

from importlib.metadata import version as version_of
from pathlib import Path

import plotly

project = "VisualGridDev"
author = "VisualGridDev contributors"
copyright = "VisualGridDev contributors"
version = release = version_of("visualgriddev")

extensions = ["myst_nb"]
myst_enable_extensions = ["colon_fence"]
myst_heading_anchors = 4
nb_execution_mode = "off"  # they are run before, see notebooks.py

html_theme = "furo"
html_title = "VisualGridDev"
html_static_path = ["static", str(Path(plotly.__file__).parent / "package_data/plotly.min.js")]
html_css_files = ["site.css"]
html_favicon = "static/favicon.svg"
html_search_scorer = str(Path(__file__).with_name("search_scorer.js"))
html_show_sphinx = False
html_copy_source = False
pygments_style = "friendly"
pygments_dark_style = "github-dark"
