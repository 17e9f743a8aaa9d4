"""``vgd --help`` lists the commands by task, and the shells complete them."""

from __future__ import annotations

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from vgd_kernel.cli.main import main, subcommands


def test_the_help_lists_each_command_once_by_task_and_the_common_ones_first(capsys):
    with pytest.raises(SystemExit):
        main(["--help"])
    text = capsys.readouterr().out
    listed = re.findall(r"^  ([a-z][a-z0-9]*) ", text, re.M)
    assert sorted(listed) == sorted(module.NAME for module in subcommands())
    assert {"run", "check", "deploy", "job", "logs"} <= set(listed[:8])
    headings = re.findall(r"^(\w.*):$", text, re.M)
    assert headings[0] == "Common commands"
    assert "Other commands" not in headings


ASK = {
    "bash": 'read -ra COMP_WORDS <<<"$1@"; COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); '
    'COMP_WORDS[COMP_CWORD]=${COMP_WORDS[COMP_CWORD]%@}; _vgd; printf "%s\\n" "${COMPREPLY[@]}"',
    "zsh": 'words=(${=1:-}); [[ $1 == *" " ]] && words+=(""); CURRENT=$#words; '
    "compadd() { shift; print -l -- ${(M)@:#$words[CURRENT]*} }; _vgd",
    "fish": 'complete -C "$argv[-1]"',
}


@pytest.mark.starts("sh")
@pytest.mark.parametrize(
    "shell",
    [
        "bash",
        pytest.param("zsh", marks=[pytest.mark.long, pytest.mark.needs("zsh")]),
        pytest.param("fish", marks=[pytest.mark.long, pytest.mark.needs("fish")]),
    ],
)
def test_a_shell_completes_commands_verbs_options_and_choices(shell, tmp_path: Path, capsys):
    assert main(["completion", shell]) == 0
    (tmp_path / "script").write_text(capsys.readouterr().out)
    stub = "compdef() { }; " if shell == "zsh" else ""  # loading zsh's own system takes seconds

    def offered(line: str) -> list[str]:
        command = [shutil.which(shell), "-c", f"{stub}source ./script; {ASK[shell]}", shell, line]
        env = {"HOME": str(tmp_path), "PATH": "/usr/bin:/bin:/usr/local/bin:/opt/homebrew/bin"}
        done = subprocess.run(
            command, cwd=tmp_path, env=env, capture_output=True, text=True, check=True
        )
        return sorted(each.split("\t")[0] for each in done.stdout.splitlines() if each)

    assert offered("vgd dep") == ["deploy"]
    assert offered("vgd job ru") == ["run", "runs"]
    assert offered("vgd job run daily --no-w") == ["--no-wait"]
    assert offered("vgd completion --json ") == ["bash", "fish", "zsh"]
