"""Chooses how an email leaves: by SMTP, or in a hub's space through the hub's service."""

from __future__ import annotations

from vgd_kernel.features.jobs.mail import Mail, Rejection, send_by_smtp
from vgd_kernel.features.jobs.settings import ScheduleSettings


def send_mail(settings: ScheduleSettings, mail: Mail) -> list[Rejection]:
    """Send an email, and return the recipients that were refused; the others have it. Blocks.

    Raises:
        VgdError: No recipient got it.
    """
    if settings.mail_relay is None:
        return send_by_smtp(settings, mail)
    from vgd_kernel.services.relay import ask_relay  # brings an HTTP client

    answer = ask_relay(settings.mail_relay.get_secret_value(), mail.to_json())
    return [Rejection(**each) for each in answer["rejections"]]
