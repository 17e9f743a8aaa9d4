"""Errors offer the parts of their texts as fields."""

from __future__ import annotations

import pickle

from vgd_kernel.model.errors import FlowError


def test_the_usual_text_has_two_parts():
    error = FlowError("no file; expected one. Choose it; expected soon.")
    assert (error.seen, error.remedy) == ("no file", "one. Choose it; expected soon.")


def test_a_text_without_advice_is_all_that_was_seen():
    error = FlowError("it broke; sorry")
    assert (error.seen, error.remedy) == ("it broke; sorry", "")


def test_an_assigned_part_travels_with_the_error():
    error = FlowError("the code took too long and was killed.")
    error.seen = "the code took too long"
    assert pickle.loads(pickle.dumps(error)).seen == "the code took too long"
