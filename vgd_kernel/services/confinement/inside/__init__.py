"""Code that runs inside the zygote and its sandboxed workers."""
