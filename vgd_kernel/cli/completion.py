"""``vgd completion SHELL``: print a tab completion script for a shell.

The script includes every command and option, so pressing Tab does not start Python.
"""

import argparse
import json
import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass, field

from vgd_kernel.cli.main import make_parser

NAME = "completion"
HELP = "print a script for Tab completion in bash, zsh or fish"
PERMISSION = ""

_INSTALL = """To install it, run one of these, and again after an upgrade:

  bash  vgd completion bash > ~/.vgd.bash && echo 'source ~/.vgd.bash' >> ~/.bashrc
  zsh   vgd completion zsh > ~/.vgd.zsh && echo 'source ~/.vgd.zsh' >> ~/.zshrc
  fish  vgd completion fish > ~/.config/fish/completions/vgd.fish
"""

_TABLE = """_vgd_words() {
  case "$1" in
%s
    *) return 1 ;;
  esac
}

# Sets `found` to what may follow the word being completed and the words before it.
_vgd_find() {
  local current=$1 command=vgd previous= word all
  shift
  for word in "$@"; do
    [[ $word != -* ]] && _vgd_words "$command $word" && command="$command $word"
    previous=$word
  done
  if [[ $current == -* ]]; then
    _vgd_words "$command -"
  elif [[ $previous != -* ]] || ! _vgd_words "$command $previous"; then
    _vgd_words "$command"
  fi
  found=$all
}
"""

_BASH = """
_vgd() {
  local found current=${COMP_WORDS[COMP_CWORD]}
  _vgd_find "$current" "${COMP_WORDS[@]:1:COMP_CWORD-1}"
  COMPREPLY=($(compgen -W "$found" -- "$current"))
}
complete -o default -F _vgd vgd
"""

_ZSH = """
_vgd() {
  local found
  _vgd_find "${words[CURRENT]}" "${(@)words[2,CURRENT-1]}"
  compadd -- ${=found} || _files
}
(( $+functions[compdef] )) || { autoload -Uz compinit && compinit; }
compdef _vgd vgd
"""

_FISH = """function __vgd_is
    set -l command vgd
    for word in (commandline -opc)[2..-1]
        contains -- "$command $word" %s; and set command "$command $word"
    end
    test "$command" = "$argv[1]"
end
"""


@dataclass(slots=True)
class _Command:
    """A command or one of its verbs: its next words with their help, and its options."""

    path: str
    words: dict[str, str] = field(default_factory=dict)
    options: list[argparse.Action] = field(default_factory=list)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.epilog, parser.formatter_class = _INSTALL, argparse.RawDescriptionHelpFormatter
    parser.add_argument("shell", choices=("bash", "zsh", "fish"), help="the shell to print it for")


def run(arguments: argparse.Namespace) -> int:
    commands = list(_commands(make_parser(), "vgd"))
    if arguments.shell == "fish":
        script = _fish(commands)
    else:
        script = _TABLE % "\n".join(_cases(commands)) + (_ZSH, _BASH)[arguments.shell == "bash"]
    print(json.dumps({"script": script}) if arguments.json else script.rstrip())
    return 0


def _commands(parser: argparse.ArgumentParser, path: str) -> Iterator[_Command]:
    command = _Command(path)
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            helps = {each.dest: each.help or "" for each in action._choices_actions}
            for name, verb in action.choices.items():
                command.words[name] = helps.get(name) or verb.description or ""
                yield from _commands(verb, f"{path} {name}")
        elif not action.option_strings:
            command.words |= dict.fromkeys(_choices(action), "")
        elif action.help != argparse.SUPPRESS:
            command.options.append(action)
    yield command


def _choices(action: argparse.Action) -> list[str]:
    return [str(each) for each in action.choices or () if re.fullmatch(r"[\w.:-]+", str(each))]


def _cases(commands: list[_Command]) -> Iterator[str]:
    for command in commands:
        words = {command.path: list(command.words), f"{command.path} -": []}
        for option in command.options:
            words[f"{command.path} -"] += option.option_strings
            if option.nargs != 0:
                words |= {f"{command.path} {s}": _choices(option) for s in option.option_strings}
        for key, each in words.items():
            yield f"    {shlex.quote(key)}) all={shlex.quote(' '.join(each))} ;;"


def _fish(commands: list[_Command]) -> str:
    def quoted(text: str) -> str:
        return "'" + re.sub(r"['\\]", r"\\\g<0>", " ".join(text.split())) + "'"

    lines = [_FISH % " ".join(quoted(command.path) for command in commands)]
    for command in commands:
        start = f"complete -c vgd -n {quoted(f'__vgd_is {quoted(command.path)}')}"
        lines += [f"{start} -f -a {word} -d {quoted(text)}" for word, text in command.words.items()]
        for option in command.options:
            names = [
                f"-l {s[2:]}" if s[:2] == "--" else f"-s {s[1:]}" for s in option.option_strings
            ]
            choices = " ".join(_choices(option))
            if choices:
                value = f" -x -a {quoted(choices)}"
            elif option.nargs != 0:
                value = " -r -F"  # it requires a value, and fish offers file names
            else:
                value = ""
            lines.append(f"{start} {' '.join(names)}{value} -d {quoted(option.help or '')}")
    return "\n".join(lines)
