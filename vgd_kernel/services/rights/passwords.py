"""Verifies passwords against bcrypt hashes."""


def password_matches(password: str, hashed: str) -> bool:
    """Return whether a password matches a hash. It is slow, so call it in a thread."""
    import bcrypt  # only log-ins need it

    data = password.encode()[:72]  # bcrypt's longest; other implementations cut silently
    try:
        return bcrypt.checkpw(data, hashed.encode())
    except ValueError:  # no hash at all
        return False
