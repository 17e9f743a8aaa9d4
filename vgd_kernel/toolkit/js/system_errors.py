"""Node.js's codes and messages for operating system and certificate errors."""

import errno
import os

_WORDS = {
    errno.EACCES: "permission denied",
    errno.EBADF: "bad file descriptor",
    errno.EEXIST: "file already exists",
    errno.EINVAL: "invalid argument",
    errno.EISDIR: "illegal operation on a directory",
    errno.ENOENT: "no such file or directory",
    errno.ENOTDIR: "not a directory",
    errno.ENOTEMPTY: "directory not empty",
    errno.EPERM: "operation not permitted",
}

_CERTIFICATES = {
    10: ("CERT_HAS_EXPIRED", "certificate has expired"),
    18: ("DEPTH_ZERO_SELF_SIGNED_CERT", "self-signed certificate"),
    19: ("SELF_SIGNED_CERT_IN_CHAIN", "self-signed certificate in certificate chain"),
    20: ("UNABLE_TO_GET_ISSUER_CERT_LOCALLY", "unable to get local issuer certificate"),
    21: ("UNABLE_TO_VERIFY_LEAF_SIGNATURE", "unable to verify the first certificate"),
}
_ADVICE = "if the root CA is installed locally, try running Node.js with --use-system-ca"
"""Node.js appends this to all but the first message, and flows compare the messages."""


def described(error: OSError) -> tuple[str, str]:
    """Return the code and the message of an OS error.

    >>> described(FileNotFoundError(errno.ENOENT, ""))
    ('ENOENT', 'no such file or directory')
    """
    number = error.errno or 0
    words = _WORDS.get(number) or os.strerror(number).lower()
    return errno.errorcode.get(number, "EIO"), words


def certificate_fault(number: int) -> tuple[str, str | None]:
    """Return the code and the message for an OpenSSL certificate verification error.

    The message is None where Node.js builds it from the details.

    >>> certificate_fault(10)
    ('CERT_HAS_EXPIRED', 'certificate has expired')
    """
    if number == 62:
        return "ERR_TLS_CERT_ALTNAME_INVALID", None
    code, words = _CERTIFICATES.get(number, ("CERT_UNTRUSTED", None))
    return code, words if words is None or number == 10 else f"{words}; {_ADVICE}"
