"""Finds a service of a run, including those of optional features, which load on first use."""

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, Protocol


class OptionalServices(Protocol):
    """The services of the optional features.

    This is itself an entry among a run's services, so that they stay a dictionary that can be
    copied and extended.
    """

    def get(self, protocol: type) -> Any:
        """Return the implementation of a protocol; None if no feature has one."""


def find_service(services: Mapping[type, Any], protocol: type) -> Any:
    """Return the implementation of a protocol.

    Raises:
        KeyError: There is none.
    """
    if protocol in services:
        return services[protocol]
    optional = services.get(OptionalServices)
    service = optional.get(protocol) if optional else None
    if service is None:
        raise KeyError(protocol)
    return service


class ServiceMap(dict[type, Any]):
    """Services in which a subscript also finds the optional ones. A copy needs `find_service`."""

    __missing__ = find_service


def service_finder(services: Mapping[type, Any]) -> Callable[[type], Any]:
    """Return the counterpart of ``ctx.service`` for a node that is examined outside a run."""
    return partial(find_service, services)
