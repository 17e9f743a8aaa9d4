"""Only modules and packages named ``migrations`` know what earlier releases stored."""

import subprocess
from pathlib import Path

ROOT = Path(__file__).parents[2]
WORDS = r"(earlier|older|previous|former) release|(release|version|up to) 0\.[1-9][0-9]*\.[0-9]"


def lines_about_releases(*excluded):
    sources = ("vgd_kernel/*.py", "server_ext/*.py", "labextension/src", "vgd_kernel/*.yaml")
    command = ("git", "grep", "-niE", WORDS, "--", *sources, *excluded)
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert not done.stderr
    return done.stdout.splitlines()


def test_only_migrations_speak_of_earlier_releases():
    assert lines_about_releases(), "the pattern finds the migrations themselves"
    assert lines_about_releases(":!*/migrations/*", ":!*/migrations.*") == []
