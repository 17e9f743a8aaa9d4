"""ctypes bindings for V8's C++ interface, as exported by mini-racer's library, for `direct`.

The symbols are mangled (Itanium C++ ABI), so finding one verifies its parameters. Return types and
three small structures are not in the name, and were checked for version `_KNOWN`.
"""

import ctypes
from functools import lru_cache
from typing import Any

from vgd_kernel.services.javascript.v8 import FLAGS
from vgd_kernel.system.host import HAS_ELF_LIBRARIES

_KNOWN = b"14.4.258.23"
"""The V8 version that these bindings were written for; mini-racer 0.14.1 includes it."""

_P, _INT, _BOOL = ctypes.c_void_p, ctypes.c_int, ctypes.c_bool
_SHORT: dict[str, tuple[str, Any, tuple[Any, ...]]] = {
    "holder_make": ("_ZN9MiniRacer13IsolateHolderC1Ev", None, (_P,)),
    "isolate_enter": ("_ZN2v87Isolate5EnterEv", None, (_P,)),
    "isolate_exit": ("_ZN2v87Isolate4ExitEv", None, (_P,)),
    "set_stack_limit": ("_ZN2v87Isolate13SetStackLimitEm", None, (_P, _P)),
    "stack_position": ("_ZN2v88internal23GetCurrentStackPositionEv", _P, ()),
    "terminate": ("_ZN2v87Isolate18TerminateExecutionEv", None, (_P,)),
    "cancel_terminate": ("_ZN2v87Isolate24CancelTerminateExecutionEv", None, (_P,)),
    "external_bytes": (
        "_ZN2v87Isolate37AdjustAmountOfExternalAllocatedMemoryEl",
        ctypes.c_int64,
        (_P, ctypes.c_int64),
    ),
    "heap_statistics": ("_ZN2v87Isolate17GetHeapStatisticsEPNS_14HeapStatisticsE", None, (_P, _P)),
    "platform": ("_ZN2v88internal2V818GetCurrentPlatformEv", _P, ()),
    "next_address": (
        "_ZN2v88internal11HandleScope20current_next_addressEPNS0_7IsolateE",
        _P,
        (_P,),
    ),
    "limit_address": (
        "_ZN2v88internal11HandleScope21current_limit_addressEPNS0_7IsolateE",
        _P,
        (_P,),
    ),
    "level_address": (
        "_ZN2v88internal11HandleScope21current_level_addressEPNS0_7IsolateE",
        _P,
        (_P,),
    ),
    "delete_extensions": ("_ZN2v811HandleScope16DeleteExtensionsEPNS_7IsolateE", None, (_P,)),
    "add_message_listener": (
        "_ZN2v87Isolate18AddMessageListenerEPFvNS_5LocalINS_7MessageEEENS1_INS_5ValueEEEES5_",
        _BOOL,
        (_P, _P, _P),
    ),
    "add_gc_epilogue": (
        "_ZN2v87Isolate21AddGCEpilogueCallbackEPFvPS0_NS_6GCTypeENS_15GCCallbackFlagsEPvES4_S2_",
        None,
        (_P, _P, _P, _INT),
    ),
    "context_make": (
        "_ZN2v87Context3NewEPNS_7IsolateEPNS_22ExtensionConfigurationENS_10MaybeLocalINS_14Object"
        "TemplateEEENS5_INS_5ValueEEENS_33DeserializeInternalFieldsCallbackEPNS_14MicrotaskQueueE"
        "NS_30DeserializeContextDataCallbackENS_29DeserializeAPIWrapperCallbackE",
        _P,
        (_P,) * 8,
    ),
    "token": ("_ZN2v87Context16GetSecurityTokenEv", _P, (_P,)),
    "set_token": ("_ZN2v87Context16SetSecurityTokenENS_5LocalINS_5ValueEEE", None, (_P, _P)),
    "context_enter": ("_ZN2v87Context5EnterEv", None, (_P,)),
    "context_exit": ("_ZN2v87Context4ExitEv", None, (_P,)),
    "context_global": ("_ZN2v87Context6GlobalEv", _P, (_P,)),
    "object_get": (
        "_ZN2v86Object3GetENS_5LocalINS_7ContextEEENS1_INS_5ValueEEE",
        _P,
        (_P, _P, _P),
    ),
    "function_make": (
        "_ZN2v88Function3NewENS_5LocalINS_7ContextEEEPFvRKNS_20FunctionCallbackInfoINS_5ValueEEEE"
        "NS1_INS_4DataEEEiNS_19ConstructorBehaviorENS_14SideEffectTypeE",
        _P,
        (_P, _P, _P, _INT, _INT, _INT),
    ),
    "buffer_data": ("_ZNK2v811ArrayBuffer4DataEv", _P, (_P,)),
    "text_of_utf8": (
        "_ZN2v86String11NewFromUtf8EPNS_7IsolateEPKcNS_13NewStringTypeEi",
        _P,
        (_P, ctypes.c_char_p, _INT, _INT),
    ),
    "text_of_ascii": (
        "_ZN2v86String14NewFromOneByteEPNS_7IsolateEPKhNS_13NewStringTypeEi",
        _P,
        (_P, ctypes.c_char_p, _INT, _INT),
    ),
    "view_make": ("_ZN2v86String9ValueViewC1EPNS_7IsolateENS_5LocalIS0_EE", None, (_P, _P, _P)),
    "view_free": ("_ZN2v86String9ValueViewD1Ev", None, (_P,)),
}
"""Fast functions, which keep the GIL: name to symbol, return type and argument types."""

_LONG: dict[str, tuple[str, Any, tuple[Any, ...]]] = {
    "holder_free": ("_ZN9MiniRacer13IsolateHolderD1Ev", None, (_P,)),
    "script_compile": (
        "_ZN2v86Script7CompileENS_5LocalINS_7ContextEEENS1_INS_6StringEEEPNS_12ScriptOriginE",
        _P,
        (_P, _P, _P),
    ),
    "script_run": ("_ZN2v86Script3RunENS_5LocalINS_7ContextEEE", _P, (_P, _P)),
    "call": (
        "_ZN2v88Function4CallEPNS_7IsolateENS_5LocalINS_7ContextEEENS3_INS_5ValueEEEiPS7_",
        _P,
        (_P, _P, _P, _P, _INT, _P),
    ),
    "run_microtasks": ("_ZN2v87Isolate26PerformMicrotaskCheckpointEv", None, (_P,)),
    "run_task": (
        "_ZN2v88platform15PumpMessageLoopEPNS_8PlatformEPNS_7IsolateENS0_19MessageLoopBehaviorE",
        _BOOL,
        (_P, _P, _INT),
    ),
    "collect_garbage": ("_ZN2v87Isolate21LowMemoryNotificationEv", None, (_P,)),
}
"""Functions that may run JavaScript or collect garbage, which release the GIL."""

_AFTER_GC = (
    "_ZN9MiniRacer20IsolateMemoryMonitor16StaticGCCallbackEPN2v87IsolateENS1_6GCTypeE"
    "NS1_15GCCallbackFlagsEPv"
)


class MemoryWatch(ctypes.Structure):
    """The limits that mini-racer checks after every collection; 0 means no limit."""

    _fields_ = (
        ("soft_limit", ctypes.c_size_t),
        ("soft_reached", ctypes.c_bool),
        ("hard_limit", ctypes.c_size_t),
        ("hard_reached", ctypes.c_bool),
    )


class HeapStatistics(ctypes.Structure):
    """``v8::HeapStatistics``."""

    _fields_ = (
        ("totals", ctypes.c_size_t * 4),
        ("used_bytes", ctypes.c_size_t),
        ("others", ctypes.c_size_t * 27),
    )


class TextView(ctypes.Structure):
    """``v8::String::ValueView``: the characters of a flat string, in place."""

    _fields_ = (
        ("text", ctypes.c_void_p),
        ("data", ctypes.c_void_p),
        ("length", ctypes.c_uint32),
        ("is_one_byte", ctypes.c_bool),
        ("reserved", ctypes.c_uint8 * 43),
    )


class Native:
    """The bound V8 functions, as attributes."""

    def __init__(self, path: str) -> None:
        """Bind all symbols; raises `AttributeError` if one is missing."""
        short, long = ctypes.PyDLL(path), ctypes.CDLL(path)
        for library, table in ((short, _SHORT), (long, _LONG)):
            for name, (symbol, result, arguments) in table.items():
                function = library[symbol]
                function.restype, function.argtypes = result, arguments
                setattr(self, name, function)
        self.after_gc = ctypes.cast(short[_AFTER_GC], ctypes.c_void_p).value

    def __getattr__(self, name: str) -> Any:
        """Narrow the type: the functions exist."""
        raise AttributeError(name)


@lru_cache(1)
def native() -> Native | None:
    """Return V8's functions, or None if direct calls are not known to be safe.

    That is the case on other systems and V8 versions, or if other code has already initialized V8.
    """
    from py_mini_racer._dll import LibAlreadyInitializedError, init_mini_racer

    if not HAS_ELF_LIBRARIES:
        return None
    try:
        library = init_mini_racer(flags=FLAGS)
    except LibAlreadyInitializedError:
        return None
    if library.mr_v8_version() != _KNOWN:
        return None
    try:
        return Native(library._name)
    except AttributeError:
        return None
