"""The backup node, which runs ``vgd backup`` for every message."""

import os

from pydantic import Field

from vgd_kernel.features.backup.model import BackupOrder, Backups
from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.form import Browse
from vgd_kernel.toolkit.runtime.folders import folder_of, refuse_url
from vgd_kernel.toolkit.security.confinement import Policy
from vgd_kernel.toolkit.units.sizes import size_text


class Backup(Node):
    """Backs up the working folder while it runs: files, jobs, deployments, runs and secrets.

    `vgd backup --schedule "0 2 * * *" --keep 7` schedules this node as a job, and `vgd restore`
    restores an archive. As a job, the flow must be at the top level of the server's folder. An
    archive holds keys and secrets, so only its owner can read it.

    **Input**: any message starts a backup.

    **Output**: `payload` has the path of the `archive`, its `files` and `bytes`, the `seconds` that
    it took, and `warnings` about files that were skipped.

    A failed backup raises an error that a *catch* node can handle. Older archives are kept.
    """

    spec = NodeSpec(
        type="backup",
        category="storage",
        color="#DEB887",
        reaches="files, processes",
        icon="file",
        tags=("archive", "restore", "nightly", "snapshot"),
        browse={"to": Browse("folder"), "passphrase_file": Browse()},
    )

    to: str = text_field(
        "",
        title="Folder",
        description="Destination for archives, ideally on another disk. Defaults to backups.",
    )
    keep: int = Field(
        default=7, ge=0, title="Keep", description="Number of recent archives to keep. 0 keeps all."
    )
    passphrase_file: str = text_field(
        "",
        title="Passphrase file",
        description="The file's first line is used to encrypt the archive.",
    )
    exclude: str = text_field(
        "", title="Exclude", description="Comma-separated names or paths, such as *.tmp, data/raw"
    )

    def oversteps(self, policy: Policy) -> str:
        """Describe a sandbox violation; a policy without paths allows the default archive."""
        if policy.read or policy.write:
            return "reads the server's whole folder and removes old archives"
        return "uses files on the machine" if self.to or self.passphrase_file else ""

    def start(self, ctx: Context) -> Receive:
        backups = ctx.service(Backups)  # type: ignore[type-abstract]  # asked for by protocol
        locate = folder_of(ctx.service).locate
        refuse_url(self.to, "Enter the path of a folder on this machine.")
        order = BackupOrder(
            to=locate(os.path.expanduser(self.to)),  # noqa: PTH111 - empty stays empty
            keep=self.keep,
            passphrase_file=locate(os.path.expanduser(self.passphrase_file)),  # noqa: PTH111 - likewise
            exclude=tuple(filter(None, map(str.strip, self.exclude.split(",")))),
        )

        async def receive(msg: Message) -> None:
            ctx.status("blue", "dot", "backing up")
            try:
                summary = await backups.make(order)
            except Exception:
                ctx.status("red", "ring", "failed")
                raise
            ctx.status("green", "dot", f"{summary['files']:,} files, {size_text(summary['bytes'])}")
            msg["payload"] = summary
            ctx.send(msg)

        return receive
