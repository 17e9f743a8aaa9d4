"""Prints the values for JupyterHub's Helm chart: ``python -m vgd_server.hub.chart_values``."""

from vgd_kernel.features.hub.web_service.chart_values import main

if __name__ == "__main__":
    main()
