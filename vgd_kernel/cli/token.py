"""``vgd token``: prints the token that opens this account's pages, chats and admin API."""

import argparse

from vgd_kernel.cli.terminal import say

NAME = "token"
HELP = "print the token that opens your pages and chats from another machine or account"
PERMISSION = ""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--rotate",
        action="store_true",
        help="replace it, which also revokes the links made from it",
    )


def run(arguments: argparse.Namespace) -> int:
    from vgd_kernel.system.first_hop import owner_token, token_file

    if arguments.rotate:
        token_file().unlink(missing_ok=True)
    token = owner_token()
    say(f'{{"token": "{token}"}}' if arguments.json else token)
    return 0
