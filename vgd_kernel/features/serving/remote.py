"""Client for a remote model service, which it calls with ``POST /predict``."""

import asyncio
from typing import Any, TypeVar

import aiohttp
import msgspec

from vgd_kernel.features.serving.errors import DataError, brief
from vgd_kernel.features.serving.model import OnError, Prediction, RowPredictions
from vgd_kernel.features.serving.rows import Rows, plain
from vgd_kernel.model.errors import RequestError
from vgd_kernel.services.network.http_client import default_tls
from vgd_kernel.system.http import read_limited
from vgd_kernel.system.retry import backoff_s

TIMEOUT_S = 60.0
MAX_RESPONSE_BYTES = 256 * 2**20
RETRIES = 2
"""For a service that is busy or restarting; a prediction changes nothing."""

ResultT = TypeVar("ResultT", bound=Prediction)


class RemoteModel:
    """Implements `vgd_kernel.features.serving.model.Predicting`."""

    def __init__(self, model: str, url: str, token: str, node_id: str) -> None:
        self._url = url.rstrip("/").removesuffix("/predict") + "/predict"
        self._fields = {"model": model, "node_id": node_id}
        self._headers = {"Content-Type": "application/json"}
        if token:
            self._headers["Authorization"] = f"Bearer {token}"
        self._session: aiohttp.ClientSession | None = None

    async def predict(self, data: Any, version: int = 0) -> Prediction:
        return await self._request(Prediction, data=plain(data), version=version)

    async def predict_rows(self, rows: Rows, version: int, on_error: OnError) -> RowPredictions:
        return await self._request(RowPredictions, data=rows, version=version, per_row=on_error)

    async def _request(self, kind: type[ResultT], **fields: Any) -> ResultT:
        try:
            body = msgspec.json.encode(self._fields | fields)
        except (TypeError, ValueError) as error:
            raise DataError(f"The data is not JSON serializable: {brief(error)}.") from None
        status, answer = await self._post(body)
        for retry in range(RETRIES):
            if status in (0, 503):
                await asyncio.sleep(backoff_s(retry, 0.2, 1, factor=5))
                status, answer = await self._post(body)
        try:
            if status == 200:
                return msgspec.json.decode(answer, type=kind)
            reason = str(msgspec.json.decode(answer)["error"])[:1000]
        except ValueError, LookupError, TypeError, RecursionError:
            reason = (
                f"{answer[:200].decode(errors='replace')}. Check that `vgd model serve` is "
                "running there."
            )
        what = f"returned {status}" if status else "cannot be reached"
        raise RequestError(f"{self._url} {what}: {reason}")

    async def close(self) -> None:
        if self._session is not None:
            await self._session.close()

    async def _post(self, body: bytes) -> tuple[int, bytes]:
        """Return status and body; status 0 and the reason when there was no connection."""
        tls = default_tls()
        if self._session is None:
            self._session = aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(TIMEOUT_S))
        try:
            async with self._session.post(
                self._url, data=body, headers=self._headers, allow_redirects=False, ssl=tls
            ) as response:
                too_large = RequestError(f"The response from {self._url} is larger than 256 MiB.")
                chunks = response.content.iter_any()
                return response.status, await read_limited(chunks, MAX_RESPONSE_BYTES, too_large)
        except TimeoutError:
            raise RequestError(
                f"{self._url} did not respond within {TIMEOUT_S:g} s.", code="ETIMEDOUT"
            ) from None
        except (aiohttp.ClientError, ValueError) as error:
            return 0, brief(error).encode()
