"""Sets up run history in a server."""

from vgd_kernel.app import Hooks, Platform
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.history.job_runs import JobHistories
from vgd_kernel.features.history.messages import MessageHistory, MessageHistoryTable
from vgd_kernel.features.jobs.service import Schedule


def setup(platform: Platform) -> Hooks:
    messages = MessageHistory(platform[Deployments], platform.store[MessageHistoryTable])
    runs = JobHistories(platform[Schedule], platform.root, platform.secrets)
    platform.provide(job_histories=runs, message_history=messages)
    return Hooks(start=messages.start, stop=messages.close)
