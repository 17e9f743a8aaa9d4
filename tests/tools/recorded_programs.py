"""Reads the programs in ``tests/recorded/programs``. As a script, records the results of new ones.

A file holds programs in this form, where the recorder writes the second section:

    === NAME
    THE PROGRAM
    --- recorded on COMMIT, checksum CHECKSUM
    ITS RESULT
    --- corrected: WHY THAT RESULT WAS WRONG, IN WORDS FROM THE UPGRADE PAGE
    ITS RESULT TODAY

The recorder runs the code of a commit in `releases.BASELINES`, never the working tree, and leaves
existing results alone. The checksum covers the program and its result, so that neither is edited
by accident.
"""

import hashlib
import re
import shutil
import tempfile
from dataclasses import dataclass
from pathlib import Path

from program_runner import ROOT, run_programs
from releases import BASELINES, unpack

PROGRAMS = ROOT / "tests/recorded/programs"
UPGRADE_PAGE = ROOT / "notebooks/reference/upgrading.md"
BUNDLES = "vgd_kernel/services/javascript/bundles"

MIN_REASON_WORDS = 6
"""A shorter reason could match the upgrade page by chance."""

_PROGRAM_START = re.compile(r"(?m)^(?==== )")
_SECTION_HEADING = re.compile(r"(?m)^--- (.*)\n?")


@dataclass(frozen=True)
class Section:
    heading: str
    result: str


@dataclass(frozen=True)
class Program:
    name: str
    source: str
    sections: tuple[Section, ...]
    """The recorded result, followed by its corrections."""


def parse_program(text):
    title, _, body = text.partition("\n")
    source, *parts = _SECTION_HEADING.split(body)
    sections = tuple(
        Section(heading, result.strip())
        for heading, result in zip(parts[::2], parts[1::2], strict=True)
    )
    return Program(title.removeprefix("=== "), source.strip(), sections)


def _program_texts(file):
    return _PROGRAM_START.split(file.read_text("utf-8"))[1:]


def load_programs(folder=PROGRAMS):
    files = sorted(folder.glob("*.txt"))
    programs = [parse_program(text) for file in files for text in _program_texts(file)]
    assert len({program.name for program in programs}) == len(programs), "A name is used twice."
    return programs


def recorded_heading(commit, source, result):
    checksum = hashlib.sha256(f"{commit}\0{source}\0{result}".encode()).hexdigest()[:8]
    return f"recorded on {commit}, checksum {checksum}"


def expected_result(program, upgrade_page):
    """Return the result that a program must give today, after checking its record."""
    assert program.sections, "This program has no result. Run tests/tools/recorded_programs.py."
    recorded, *corrections = program.sections
    headings = [
        recorded_heading(commit, program.source, recorded.result) for commit in BASELINES.values()
    ]
    assert recorded.heading in headings, (
        "The program or its recorded result was edited. Restore it. To change a wrong result, "
        "add a `--- corrected: REASON` section below it."
    )
    page_text = " ".join(upgrade_page.split())
    for correction in corrections:
        label, _, reason = correction.heading.partition(": ")
        assert label == "corrected", "A further section must start with `--- corrected: REASON`."
        assert len(reason.split()) >= MIN_REASON_WORDS, (
            "Say in a full sentence why the earlier result was wrong."
        )
        assert reason in page_text, f"Add this reason to {UPGRADE_PAGE.name}: {reason}"
    return program.sections[-1].result


def _run_on_baseline(version, sources):
    with tempfile.TemporaryDirectory(prefix="vgd-baseline-") as temporary:
        code_folder = Path(temporary)
        unpack(version, code_folder)
        # Git does not hold the JavaScript libraries. Like Python's, they are the installed ones.
        shutil.copytree(ROOT / BUNDLES, code_folder / BUNDLES, dirs_exist_ok=True)
        results = run_programs(sources, code_folder)
        repeated_results = run_programs(sources, code_folder)
    unstable = [name for name in sources if results[name] != repeated_results[name]]
    assert not unstable, f"Nothing was recorded, because two runs of these differ: {unstable}"
    return results


def record_new_programs(folder=PROGRAMS, run=_run_on_baseline):
    """Add a result to each program that has none, and return the names of those programs."""
    sources = {each.name: each.source for each in load_programs(folder) if not each.sections}
    if not sources:
        return []
    version, commit = list(BASELINES.items())[-1]
    results = run(version, sources)
    for file in folder.glob("*.txt"):
        content = file.read_text("utf-8")
        for text in _program_texts(file):
            program = parse_program(text)
            if program.name in results:
                result = results[program.name]
                heading = recorded_heading(commit, program.source, result)
                content = content.replace(
                    text.rstrip(), f"{text.rstrip()}\n--- {heading}\n{result}"
                )
        file.write_text(content, "utf-8", newline="\n")
    return list(sources)


if __name__ == "__main__":
    print(f"Recorded {len(record_new_programs())} new programs. Read their results in the diff.")
