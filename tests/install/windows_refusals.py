"""What Windows cannot do is refused in one sentence, and its code does not run.

Run it on Windows or an imitation of it, in an empty working directory.
"""

import io
import os
from contextlib import redirect_stderr
from pathlib import Path
from types import SimpleNamespace

from vgd_kernel import Flow
from vgd_kernel.cli.main import main
from vgd_kernel.features.deployments.worker.process_restart import ProcessRestart
from vgd_kernel.features.upgrades.eligibility import REFUSALS
from vgd_kernel.features.upgrades.worker_part import _capability
from vgd_kernel.system import host

SANDBOX = "The sandbox is not available on Windows, so run this code on Linux or in WSL."
MARK = Path("ran").resolve()
CODE = f"open({str(MARK)!r}, 'w').close()"


def refuses(sentence, *command):
    with redirect_stderr(io.StringIO()) as errors:
        code = main(command)
    assert code != 0, command
    assert sentence in " ".join(errors.getvalue().split()), errors.getvalue()
    assert not MARK.exists()


def flow_file(config, kind, **fields):
    flow = Flow("refused")
    flow.add(config)
    flow.add("inject", once=True) >> flow.add(kind, **fields)
    flow.save(name := f"{config} {kind}.flow.json")
    return name


if __name__ == "__main__":
    assert not host.SUPPORTS_SYSTEMD, "this would install a real service"
    os.environ["VGD_STATE_DIR"] = str(Path("state").resolve())
    refuses(SANDBOX, "sandbox", "status")
    refuses(SANDBOX, "run", "--until-idle", flow_file("sandbox", "python", code=CODE))
    refuses(
        "requires Linux or macOS",
        "run",
        "--until-idle",
        flow_file("python environment", "python", code=CODE),
    )
    refuses("requires Linux with systemd", "worker", "install")
    refuses("requires Linux with systemd", "worker", "uninstall")
    refuses("does not support Windows", "serve", "--hub")
    assert "runs on Windows" in REFUSALS[_capability(SimpleNamespace(restart=ProcessRestart({})))]
