"""Runs a V8 isolate in its own process, speaking the same protocol as ``host.js``."""

import json
import os
import socket
from typing import Any, NoReturn

import msgpack

from vgd_kernel.model.errors import ExpressionError, NodeMemoryError, NodeTimeoutError
from vgd_kernel.services.javascript import MiniRacerFactory

_NEVER_S = 1e6
"""The isolate's timeout when the parent process enforces the limit."""


class IsolateHost:
    """Executes the calls that arrive over two sockets."""

    def __init__(self, calls: int, answers: int, memory_mib: int) -> None:
        self._calls = socket.socket(fileno=calls).makefile("rb")
        self._answers = socket.socket(fileno=answers).makefile("rwb")
        self._isolate = MiniRacerFactory(memory_mib * 2**20).isolate("confined")
        self._isolate.answer(self._ask)
        self._entered = 0

    def serve(self) -> NoReturn:
        """Answer until the other side is gone."""
        while True:
            match _read(self._calls):
                case ["heartbeat", _]:
                    self._notify("heartbeat", [])
                case ["rest"]:
                    self._notify("rested", self._entered)
                case ["stop"]:
                    os._exit(0)
                case call:
                    self._notify("reply", *self._outcome(call))

    def _outcome(self, call: list[Any]) -> tuple[str, str]:
        try:
            return "value", self._value(call)
        except NodeMemoryError:
            os.write(2, b"out of memory\n")
            os._exit(1)
        except NodeTimeoutError as error:
            return "late", str(error)
        except ExpressionError as error:
            return "error", str(error)

    def _value(self, call: list[Any]) -> str:
        isolate = self._isolate
        match call:
            case ["enter", text, limit_s, settle]:
                self._entered += 1
                text = text.encode() if isinstance(text, str) else text
                return isolate.enter(text, timeout_s=limit_s or _NEVER_S, settle=settle).decode()
            case ["evaluate", source]:
                return json.dumps(isolate.evaluate(source.decode(), timeout_s=_NEVER_S))
            case ["provide", name]:
                isolate.provide(name)
        return ""  # the modules that it can be asked to load are part of the prelude

    def _ask(self, question: bytes) -> bytes:
        self._notify("?", "question", question.decode(), False)
        error, answer = _read(self._answers)
        return answer if error is None else json.dumps({"error": error}).encode()

    def _notify(self, *call: Any) -> None:
        data = msgpack.packb(call)
        self._answers.write(len(data).to_bytes(4, "little") + data)
        self._answers.flush()


def _read(channel: Any) -> Any:
    if not (head := channel.read(4)):
        os._exit(0)  # V8 would wait for ever at the end of the interpreter
    return msgpack.unpackb(channel.read(int.from_bytes(head, "little")))
