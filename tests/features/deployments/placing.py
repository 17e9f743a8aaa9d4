"""A placement machine to try: cards of workers, parts of flows, and a bench that checks it."""

from vgd_kernel.features.deployments.control.placement_events import SetDesiredState, Settled, Show
from vgd_kernel.features.deployments.control.placement_state import PlacementMachine
from vgd_kernel.features.deployments.replicas import Part, deployment_of
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.cluster.handshake import RELEASE
from vgd_kernel.toolkit.distribution.placement import Placement


def card(name, port=1, *, gpu=0, **labels):
    return WorkerCard(name, "h", port, port + 1, "token", labels, {"GPU": gpu}, RELEASE)


def part(name="main", **placement):
    return Part(name, Placement(**placement))


def hosted(name, epoch, revision=1):
    return {"name": name, "epoch": epoch, "revision": revision, "problems": []}


class Bench:
    """A machine whose invariants are checked after every event."""

    def __init__(self, *, settled=True, own_workers=0):
        self.machine = PlacementMachine(own_workers=own_workers)
        if settled:
            self.do(Settled())

    def do(self, event):
        effects = self.machine.handle(event)
        self.machine.check()
        return [effect for effect in effects if not isinstance(effect, Show)]

    def want(self, name="f", revision=1, *parts, running=True, kind="nodes", **labels):
        parts = parts or (part(labels=labels),)
        return self.do(SetDesiredState(name, revision, parts, running, 10, kind))

    def copy(self, id="f"):
        return self.machine.items[deployment_of(id)].copies[id]

    def places(self):
        copies = [c for item in self.machine.items.values() for c in item.wanted()]
        return {copy.id: copy.address or copy.phase for copy in copies}
