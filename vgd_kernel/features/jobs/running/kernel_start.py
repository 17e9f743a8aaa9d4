"""What the kernel of a notebook runs before its first cell; it leaves no names there."""

__import__("runpy").run_path(__file__.replace("kernel_start", "written"))["note"](
    __import__("os").environ["VGD_WRITTEN"]
)
