"""`ColumnFormat`: the number format that was chosen for a column of a report or a workbook."""

from typing import Annotated, Literal, Self

from pydantic import AfterValidator, Field, model_validator

from vgd_kernel.model.fields import Item, Text
from vgd_kernel.model.form import hint

_STYLES = {
    "number": "Number (1,234)",
    "plain": "Plain (1234)",
    "percent": "Percent (12%)",
    "currency": "Currency ($1,234.00)",
}
FORMATS_FORM = {
    "formats": hint(),
    "formats.column": hint(widget="guessed", empty="(select)", half=True),
    "formats.style": hint(labels=_STYLES, half=True),
    "formats.decimals": hint(half=True),
    "formats.symbol": hint(when={"style": ["currency"]}, half=True),
}


class ColumnFormat(Item):
    """The format of a column in all tables of a report, or of the number with that title."""

    column: Text = Field(default="", title="Column")
    style: Literal["number", "plain", "percent", "currency"] = Field(
        default="number", title="Format"
    )
    decimals: int | None = Field(
        default=None, ge=0, le=15, title="Decimals", description="Leave empty for automatic."
    )
    symbol: Text = Field(default="$", title="Currency symbol")

    @model_validator(mode="after")
    def _check_symbol(self) -> Self:
        if self.style == "currency" and not self.symbol.strip():
            raise ValueError(f'The currency of "{self.column}" needs a symbol, such as $ or EUR.')
        return self


def _one_per_column(formats: list[ColumnFormat]) -> list[ColumnFormat]:
    columns = [row.column for row in formats if row.column]
    for column in columns:
        if columns.count(column) > 1:
            raise ValueError(f'The column "{column}" has two formats. Remove one of them.')
    return formats


ColumnFormats = Annotated[list[ColumnFormat], AfterValidator(_one_per_column)]
