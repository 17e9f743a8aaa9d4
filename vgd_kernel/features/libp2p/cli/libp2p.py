"""``vgd libp2p install|status``: install js-libp2p for the libp2p nodes."""

import argparse
from pathlib import Path

from vgd_kernel.cli.remote import print_rows, take_json
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.community.cli.palette import confirm
from vgd_kernel.features.community.settings import PaletteSettings

NAME = "libp2p"
HELP = "install js-libp2p for this machine's libp2p nodes, or show where it is"
PERMISSION = ""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    verbs = parser.add_subparsers(dest="verb", required=True, metavar="VERB")
    install = verbs.add_parser("install", help="install locked versions from the npm registry")
    install.add_argument("-y", "--yes", action="store_true", help="do not ask for confirmation")
    verbs.add_parser("status", help="show whether and where it is installed")
    take_json(verbs.choices.values())


def run(arguments: argparse.Namespace) -> int:
    """Run the verb; return 1 if js-libp2p is not installed."""
    from vgd_kernel.features.community.palette.specs import as_allowed, parse_spec
    from vgd_kernel.features.libp2p.run_services import js_libp2p
    from vgd_kernel.features.libp2p.service import JS_LIBP2P
    from vgd_kernel.settings import read_settings

    settings = read_settings(Path.cwd())
    service = js_libp2p(settings)
    if arguments.verb == "install" and not JS_LIBP2P.are_in(service.folder):
        as_allowed(parse_spec("libp2p"), settings[PaletteSettings].palette_allow)
        service.installation.nodejs()
        question = "js-libp2p is about 140 packages and 70 MB. No install scripts are run. Install?"
        confirm(question, arguments)
        say("Installing js-libp2p; this takes about 15 seconds, and Ctrl-C cancels…", error=True)
        service.install()
    row = {"installed": JS_LIBP2P.are_in(service.folder), "folder": str(service.folder)}
    print_rows([row], tuple(row), as_json=arguments.json)
    return 0 if row["installed"] else 1
