"""Gives every Python process that has this folder on its path the restrictions of Windows."""

import asyncio
import fcntl
import os
import resource
import select
import signal
import socket
import subprocess
import sys


def unsupported(*_, **__):
    raise NotImplementedError


class Selector(asyncio.SelectorEventLoop):
    """The loop that Jupyter's server and kernels choose."""

    add_signal_handler = _make_subprocess_transport = unsupported
    _make_read_pipe_transport = _make_write_pipe_transport = unsupported
    create_unix_connection = create_unix_server = unsupported


class Proactor(Selector):
    """The default loop."""

    add_writer = unsupported

    def add_reader(self, *arguments):
        if sys._getframe(1).f_globals["__name__"] != "zmq.asyncio":  # on Windows it uses a thread
            unsupported()
        super().add_reader(*arguments)


class Policy(asyncio.DefaultEventLoopPolicy):
    def new_event_loop(self):
        is_jupyter = {"jupyter_server.serverapp", "ipykernel.kernelapp"} & set(sys.modules)
        return Selector() if is_jupyter else Proactor()


def adapt_tornado():
    """Tornado does this by itself for the real class."""
    from tornado.platform.asyncio import AddThreadSelectorEventLoop, BaseAsyncIOLoop

    usual = BaseAsyncIOLoop.initialize

    def initialize(self, asyncio_loop, **options):
        usual(self, asyncio_loop, **options)
        if isinstance(asyncio_loop, Proactor):
            self.selector_loop = AddThreadSelectorEventLoop(asyncio_loop)

    BaseAsyncIOLoop.initialize = initialize


def only_for_libraries(module, *names):
    """Hide names from the product; libraries use them because they know that this is Linux."""

    class Restricted(type(module)):
        def __getattribute__(self, name):
            if name in names:
                caller = sys._getframe(1).f_globals.get("__name__", "")
                if caller.startswith("vgd_"):
                    raise AttributeError(name)
            return super().__getattribute__(name)

    module.__class__ = Restricted


def refuse_descriptors(self, *arguments, _usual=subprocess.Popen.__init__, **options):
    assert not options.get("pass_fds"), "pass_fds is not supported on Windows"
    _usual(self, *arguments, **options)


asyncio.set_event_loop_policy(Policy())
adapt_tornado()
only_for_libraries(signal, "SIGKILL", "SIGHUP", "SIGUSR1", "SIGVTALRM", "pthread_kill")
only_for_libraries(
    os,
    "fork",
    "register_at_fork",
    "killpg",
    "getuid",
    "geteuid",
    "fchown",
    "pread",
    "pwrite",
    "O_NOFOLLOW",
)
only_for_libraries(fcntl, "flock", "lockf", "ioctl")
only_for_libraries(resource, "getrlimit", "setrlimit")
only_for_libraries(select, "poll")
only_for_libraries(socket, "AF_UNIX")
subprocess.Popen.__init__ = refuse_descriptors
