"""The small install for devices, which the worker images also use.

It runs before anything is installed, from a wheel or a source tree, so it imports only the standard
library.

__main__    ``python WHEEL/vgd_kernel/small_install FOLDER``
command     creates the environment
wheel       makes the dependencies that the extra ``full`` names optional
trimming    removes tests, C sources and debug symbols from installed packages
"""
