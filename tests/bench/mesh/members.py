"""Members of a mesh inside the test's process, on loopback, and paths between them to cut."""

import asyncio
import contextlib

from waiting import until

from vgd_kernel.features.deployments.mesh.connection import MeshStream
from vgd_kernel.features.deployments.mesh.kinship_gossip import KinshipGossip
from vgd_kernel.features.deployments.mesh.listener import Listener
from vgd_kernel.features.deployments.mesh.node import Mesh
from vgd_kernel.services.cluster.mesh_config import MeshSettings, split_address
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.system.tasks import TaskSet


def names(mesh):
    return [member.name for member in mesh.members()]


class Meshes:
    """Makes members of one authority, and closes them."""

    def __init__(self, folder):
        self.authority = Authority.create(folder / "authority")
        self.running = []
        self._folder = folder

    def identity(self, name, role="worker"):
        return self.authority.issue(name, role, self._folder / name)

    async def __call__(self, name, *, via=None, role="worker", identity=None, says=None, **values):
        """Start a member; with ``via`` it has that one as its bootstrap address."""
        bootstrap = () if via is None else (via.greeting.address,)
        settings = MeshSettings(**{"mdns": False, "mesh_port": 0, "bootstrap": bootstrap, **values})
        identity = identity or self.identity(name, role)
        mesh = Mesh(settings, identity, KinshipGossip(settings.mesh_pace))
        mesh.announce(**(says or {}))
        await mesh.start("127.0.0.1")
        self.running.append(mesh)
        return mesh

    async def acquainted(self):
        """Wait until each knows all others."""
        await until(lambda: all(len(m.members()) == len(self.running) - 1 for m in self.running))

    async def end(self, mesh, *, leave=False):
        self.running.remove(mesh)
        await mesh.close(leave=leave)


@contextlib.asynccontextmanager
async def meshes(folder):
    make = Meshes(folder)
    try:
        yield make
    finally:
        await asyncio.gather(*(mesh.close(leave=False) for mesh in make.running))


class Cable:
    """A proxy before a port. Cut, it swallows every byte and tells nobody, as a network does.

    Attributes:
        delay_s: Every piece that passes takes so much longer.
        passed: All that has passed.
    """

    def __init__(self, address):
        self.delay_s = 0.0
        self.passed = bytearray()
        self._target = split_address(address.removeprefix("tcp://"))
        self._listener = Listener("127.0.0.1")
        self.address = f"127.0.0.1:{self._listener.port}"
        self._is_cut = False

    async def __aenter__(self):
        self._tasks = TaskSet("cable")
        self._tasks.spawn(self._listener.run(self._join))
        return self

    async def __aexit__(self, *_):
        await self._tasks.close()
        self._listener.close()

    def cut(self):
        self._is_cut = True

    def mend(self):
        """Let new connections pass; those of before have lost bytes, and end."""
        self._tasks.spawn(self._mend())

    async def _mend(self):
        self._is_cut = False
        await self._listener.cut()

    async def _join(self, near):
        with contextlib.suppress(OSError):
            far = MeshStream(*await asyncio.open_connection(*self._target))
            try:
                await asyncio.gather(self._pass_on(near, far), self._pass_on(far, near))
            finally:
                far.abort()

    async def _pass_on(self, source, sink):
        with contextlib.suppress(OSError):
            while piece := await source.reader.read(65_536):
                await asyncio.sleep(self.delay_s)
                if not self._is_cut and not sink.writer.is_closing():
                    self.passed += piece
                    sink.writer.write(piece)
        if not self._is_cut:
            sink.abort()


def lay(cable, mesh, other):
    """Have one member dial another through a cable, whatever that one says of its address."""
    dial, existing = mesh.paths._dial, mesh.paths.existing_connection

    def existing_by_cable(id):
        """Drop a connection past the cable; one that is being dialled now comes only later."""
        caller = existing(id)
        if id == other.id and caller and not caller.via:
            port = (caller._stream.writer.get_extra_info("peername") or ("", 0))[1]
            if port != split_address(cable.address)[1]:
                return mesh.paths.drop(id)
        return caller

    mesh.paths._dial = lambda to: dial(cable.address if to == other.greeting.address else to)
    mesh.paths.existing_connection = existing_by_cable
