"""Runtime errors, with the codes of Node-RED's admin API."""

from vgd_kernel.model.errors import FlowError


class RefusedError(FlowError):
    """A rejected request, with its HTTP ``status`` and Node-RED's error ``code``."""

    def __init__(self, text: str, *, status: int = 400, code: str = "unexpected_error") -> None:
        super().__init__(text)
        self.status = status
        self.code = code


class NotFoundError(RefusedError):
    """The requested item does not exist."""

    def __init__(self, text: str) -> None:
        super().__init__(text, status=404, code="not_found")
