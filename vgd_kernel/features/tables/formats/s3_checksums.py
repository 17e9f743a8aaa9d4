"""Tells when an upload to S3 has to go without the checksums that botocore adds by default.

Over HTTPS, they come in a trailer with the encoding ``aws-chunked``, which many services other than
Amazon's refuse. See https://github.com/boto/boto3/issues/4392.
"""

from typing import Any
from urllib.parse import urlsplit

from vgd_kernel.system.host import whole_environment

SETTING = "request_checksum_calculation"
"""The name in botocore's ``Config`` and in an AWS profile; ``botocore/configprovider.py``."""

_REFUSING_STATUSES = (400, 411, 501)
"""Services have no common code for it: see the issues 4398 and 4401 of boto3."""

_OTHER_CAUSES = ("BadDigest", "RequestTimeout")
"""After the first, the service has understood the checksum, and found the data damaged."""

_refusing_endpoints: set[str] = set()


def are_omitted(system: Any) -> bool:
    """Return whether the endpoint of an s3fs file system is known to refuse them."""
    return _endpoint(system) in _refusing_endpoints and not _has_own_setting(system)


def may_be_refused(system: Any, error: Exception) -> bool:
    """Return whether an upload that has failed is worth a try without them."""
    response = getattr(error.__cause__, "response", None)
    if not isinstance(response, dict) or _is_amazon(system) or _has_own_setting(system):
        return False
    code = response.get("Error", {}).get("Code")
    status = response.get("ResponseMetadata", {}).get("HTTPStatusCode")
    if code == "SignatureDoesNotMatch":  # Google's; https://github.com/boto/boto3/issues/4400
        return True
    return status in _REFUSING_STATUSES and code not in _OTHER_CAUSES


def remember_refusal(system: Any) -> None:
    """Note for the rest of the process that an upload has succeeded only without them."""
    _refusing_endpoints.add(_endpoint(system))


def _endpoint(system: Any) -> str:
    """Return the address that the node, a variable or a profile has set, or else Amazon's."""
    return str(system.s3.meta.endpoint_url)


def _is_amazon(system: Any) -> bool:
    host = urlsplit(_endpoint(system)).hostname or ""
    return host.endswith((".amazonaws.com", ".amazonaws.com.cn"))


def _has_own_setting(system: Any) -> bool:
    """Return whether the choice has been made already, as in the user's AWS configuration."""
    return (
        SETTING in system.config_kwargs
        or SETTING in system.session.get_scoped_config()
        or f"AWS_{SETTING.upper()}" in whole_environment()
    )
