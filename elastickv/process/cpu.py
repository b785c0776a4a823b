"""Finds out whether the CPU has x86-64-v2. On a CPU without it, importing numpy may end the process with SIGILL."""

from __future__ import annotations

import ctypes
import os
from contextlib import suppress
from pathlib import Path
from typing import Final

_BITS: Final = {"pni": 0, "ssse3": 9, "cx16": 13, "sse4_1": 19, "sse4_2": 20, "popcnt": 23}
"""The flags as /proc/cpuinfo names them, with their bits in the register ECX of CPUID's leaf 1."""
_USABLE_ECX: Final = 6
"""The index of ECX's usable bits in glibc's `struct cpuid_feature`, which has the four registers, and then their usable
bits."""


def missing_flags() -> list[str]:
    """Return the flags of x86-64-v2 that this CPU lacks; none on other architectures."""
    if os.uname().machine != "x86_64":
        return []
    with suppress(AttributeError, OSError):  # since glibc 2.33; unlike /proc/cpuinfo, it sees an emulated CPU
        features_of = ctypes.CDLL(None)["__x86_get_cpuid_feature_leaf"]
        features_of.restype = ctypes.POINTER(ctypes.c_uint32)
        usable = features_of(0)[_USABLE_ECX]
        return [flag for flag, bit in _BITS.items() if not usable >> bit & 1]
    with suppress(OSError):
        present = set(Path("/proc/cpuinfo").read_text(encoding="utf-8").split())
        return [flag for flag in _BITS if "flags" in present and flag not in present]
    return []
