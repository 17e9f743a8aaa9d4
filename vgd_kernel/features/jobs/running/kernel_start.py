"""Kernel startup script that records the files a notebook writes; it defines no variables."""

__import__("runpy").run_path(__file__.replace("kernel_start", "written"))["note"](
    __import__("os").environ["VGD_WRITTEN"]
)
