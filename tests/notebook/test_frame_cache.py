"""What a canvas that opens later is shown."""

from vgd_kernel.notebook.frame_cache import FrameCache


def test_the_engines_of_a_run_are_repeated_until_it_stops():
    shown, engines = (
        FrameCache(),
        {"tab": {"engine": "node-red", "reason": "It has a community node."}},
    )
    shown.take({"kind": "state", "running": True})
    shown.take({"kind": "live", "engines": engines})
    shown.take({"kind": "live"})
    assert shown.frames()[-1]["engines"] == engines
    shown.take({"kind": "state", "running": False})
    assert "engines" not in shown.frames()[-1]
