"""The column types in the forms of *read table* and *read api*."""

from typing import Annotated, Any

from pydantic import BeforeValidator, Field

from vgd_kernel.features.tables.formats.options import ColumnType
from vgd_kernel.model import text_field
from vgd_kernel.model.fields import Item, Text

TYPE_LABELS = {
    "": "Auto-detect",
    "text": "Text",
    "number": "Number",
    "integer": "Integer",
    "float": "Number, always a float",
    "decimal(18,2)": "Exact decimal: decimal(18,2)",
    "date": "Date",
    "day": "Date without a time",
    "boolean": "Boolean (yes or no)",
    "duration": "Duration",
}


def _known_type(name: Any) -> Any:
    # It is imported late, because most flows set no type.
    from vgd_kernel.features.tables.steps.type_names import EXPECTED_TYPES, column_type

    is_detected = isinstance(name, str) and not name
    known_name = "" if is_detected else column_type(name)
    if known_name is None:
        raise ValueError(EXPECTED_TYPES)
    return known_name


class TypeOfColumn(Item):
    """The type that a column is to have."""

    column: Text = text_field("", title="Column")
    type: Annotated[ColumnType | str, BeforeValidator(_known_type)] = Field(
        default="text", title="Type"
    )
