"""The libraries that nodes and the rest of the core use, one subpackage for each subject.

They share a layer with `vgd_kernel.model`, and like it they open no connection. Nobody needs to
read them to understand how a flow runs.
"""
