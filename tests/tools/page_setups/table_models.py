from pathlib import Path

PAGE = Path(__file__).parents[3] / "notebooks/reference/table-models.md"

CHECKS = """
shown = scored.output().round(2).to_csv(index=False, lineterminator="\\n")
assert shown in page, shown
assert list(churn.output()["will_leave"]) == [1, 0, 1, 0]
assert list(pinned.output()["will_leave"]) == list(tidied.predict(features))
assert list(pd.read_csv("scored.csv")["tone"].fillna("")) == ["bad", "good", ""]
assert list(risk.output()["risk"]) == ["high", "low", "high", "low"]
assert list(checked[checked["alarm"]]["visits"]) == [900]
assert [day.day for day in next_week.output()["day"]] == [29, 30, 31, 1, 2, 3, 4]
"""


def prepare(scene):
    """The nightly job needs a server, which shares the reader's model registry."""
    scene.variables["VGD_STATE_DIR"] = str(scene.folder.parent / "state")
    scene.start_server()
    scene.after = f"page = {PAGE.read_text('utf-8')!r}\n{CHECKS}"
