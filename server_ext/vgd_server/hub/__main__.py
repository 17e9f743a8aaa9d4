"""The process of the service, which ``vgd serve --hub`` starts."""

from vgd_kernel.features.hub.web_service.__main__ import main

if __name__ == "__main__":
    raise SystemExit(main())
