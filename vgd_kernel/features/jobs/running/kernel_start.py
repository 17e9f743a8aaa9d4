"""Kernel startup script that records written files, without defining any names."""

__import__("runpy").run_path(__file__.replace("kernel_start", "written"))["note"](
    __import__("os").environ["VGD_WRITTEN"]
)
