"""Sends the HTTP requests of previews."""

import contextlib
from dataclasses import dataclass, field

from vgd_kernel.engine.execution.sandbox_guard import PolicyGuard
from vgd_kernel.model.node import FindService
from vgd_kernel.toolkit.net.http import HttpAnswer, HttpCall, http_session
from vgd_kernel.toolkit.security.confinement import TRUSTED, Policy


@dataclass
class PreviewRequests:
    """Reuses responses while a form is open, so that typing does not use up an API's rate limit.

    Attributes:
        visit: Identifies the editing session.
    """

    service: FindService
    visit: str
    _answers: dict[str, HttpAnswer] = field(default_factory=dict)

    async def send(self, call: HttpCall) -> HttpAnswer:
        if (key := repr(call)) in self._answers:
            return self._answers[key]
        policy = TRUSTED
        with contextlib.suppress(KeyError):  # the platform confines nothing here
            policy = self.service(Policy)
        session = http_session(self.service, PolicyGuard(policy, self.service))
        try:
            answer = await session.request(call)
        finally:
            await session.close()
        if answer.status < 400:
            self._answers[key] = answer
        return answer
