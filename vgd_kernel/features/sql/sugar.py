"""Adjustments to the generated Python method of the *sql* node."""

from vgd_kernel.toolkit.builder.parameters import Sugar

SUGAR = {
    "sql": Sugar(
        names={"keys": "keys"}, data_name=lambda node, source: f"{source or 'query'} result"
    )
}
