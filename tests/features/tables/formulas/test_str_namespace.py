"""The functions of `str` and `list` give the results of polars."""

import random

import polars as pl
import pytest
from polars_oracle import assert_as_polars, assert_steps_as_polars, random_table
from table_calls import calculated

from vgd_kernel import col
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.model.errors import ExpressionError

NUMERALS = ["12", "+3", "-0", "007", " 4", "1.0", "1_0", "", "ff", "9" * 20, "٣", None]


def texts(seed):
    """Return a table whose column "text" has random strings of characters with special roles."""
    rng = random.Random(seed)
    characters = "aabbAB12 -.$äßΣİ\n\xa0\x1c"
    cells = ["".join(rng.choices(characters, k=rng.randrange(8))) for _ in range(150)]
    return random_table(seed, 200, text=[*cells, None], part=["a", "b.", "-", "", None])


def test_a_code_is_tested_split_and_converted():
    assert_as_polars(
        lambda col: col("word").str.contains("^(EU|A)"),
        lambda col: col("word").str.split("-").list.get(1, null_on_oob=True),
        lambda col: col("word").str.extract(r"(\d+)").str.to_integer() + 1,
        lambda col: col("word").str.replace(r"(\w+) (\w+)", "$2 $1"),
    )


@pytest.mark.exhaustive
def test_a_negated_test_drops_empty_cells():
    assert_steps_as_polars(
        lambda table: table.filter_rows(~col("word").str.contains("p") | (col("n") > 4)),
        lambda table: table.filter(~pl.col("word").str.contains("p") | (pl.col("n") > 4)),
    )


@pytest.mark.exhaustive
def test_the_strings_of_a_group_are_joined():
    assert_steps_as_polars(
        lambda table: table.group_rows(
            "n", words=col("word").str.join(", "), cities=col("city").str.head(1).str.join()
        ),
        lambda table: (
            table.group_by("n")
            .agg(words=pl.col("word").str.join(", "), cities=pl.col("city").str.head(1).str.join())
            .with_columns(pl.col("cities").replace("", None))  # as the help says
            .sort("n")
        ),
    )


@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", [1, 2])
def test_plain_functions(seed):
    assert_as_polars(
        lambda col: col("text").str.starts_with("a"),
        lambda col: ~col("text").str.ends_with("B"),
        lambda col: col("text").str.contains_any(["a.", "Ä", "B"], ascii_case_insensitive=True),
        lambda col: col("text").str.len_chars(),
        lambda col: col("text").str.len_bytes(),
        lambda col: col("text").str.to_lowercase(),
        lambda col: col("text").str.to_uppercase(),
        lambda col: col("word").str.to_titlecase(),
        lambda col: col("text").str.strip_chars(),
        lambda col: col("text").str.strip_chars_start("a-"),
        lambda col: col("text").str.strip_chars_end(),
        lambda col: col("text").str.strip_prefix("a"),
        lambda col: col("text").str.strip_suffix("b"),
        lambda col: col("text").str.slice(1),
        lambda col: col("text").str.slice(-3, 2),
        lambda col: col("text").str.slice(2, 3),
        lambda col: col("text").str.head(2),
        lambda col: col("text").str.head(-2),
        lambda col: col("text").str.tail(0),
        lambda col: col("text").str.tail(3),
        lambda col: col("text").str.pad_start(5, "ä"),
        lambda col: col("text").str.pad_end(5),
        lambda col: col("text").str.zfill(5),
        lambda col: col("text").str.replace("b", "e\u0301", literal=True).str.reverse(),
        table=texts(seed),
    )


@pytest.mark.exhaustive
def test_arguments_may_be_columns():
    assert_as_polars(
        lambda col: col("text").str.starts_with(col("part")),
        lambda col: col("text").str.contains(col("part")),
        lambda col: col("text").str.strip_suffix(col("part")),
        lambda col: col("text").str.slice(col("units"), 2),
        lambda col: col("text").str.head(col("text").str.len_chars() // 2),
        lambda col: col("text").str.tail(col("n")),
        lambda col: col("text").str.zfill(col("units").abs()),
        lambda col: col("text").str.split(col("part")),
        lambda col: col("text").str.split("a").list.get(col("units"), null_on_oob=True),
        lambda col: col("text").str.split("a").list.join(col("part")),
        table=texts(3),
    )


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "pattern",
    [r"(\w)(\d)?", "(b*)", r"(.)$", r"(?i)\b(a+)", r"(?<sign>[^\p{L}[:digit:]])", r"([$.-])|\z"],
)
def test_patterns(pattern):
    assert_as_polars(
        lambda col: col("text").str.contains(pattern),
        lambda col: col("text").str.count_matches(pattern),
        lambda col: col("text").str.find(pattern),
        lambda col: col("text").str.extract(pattern),
        lambda col: col("text").str.extract(pattern, 0),
        lambda col: col("text").str.extract_all(pattern),
        lambda col: col("text").str.replace(pattern, "<$1a${1}a$sign$$$ \\1>"),
        lambda col: col("text").str.replace_all(pattern, "<$0$2>"),
        table=texts(4),
    )


@pytest.mark.exhaustive
def test_literal_patterns_and_integers():
    assert_as_polars(
        lambda col: col("text").str.contains(".", literal=True),
        lambda col: col("text").str.count_matches("$", literal=True),
        lambda col: col("text").str.replace(".", "$0", literal=True),
        lambda col: col("text").str.replace("a", "x", literal=True, n=2),
        lambda col: col("text").str.replace_all("$", "$$", literal=True),
        lambda col: col("text").str.replace_all("a", "$0$0"),
        table=texts(5),
    )
    assert_as_polars(
        lambda col: col("code").str.to_integer(strict=False),
        lambda col: col("code").str.to_integer(base=16, strict=False),
        table=random_table(code=NUMERALS),
    )


@pytest.mark.exhaustive
def test_lists():
    assert_as_polars(
        lambda col: col("text").str.split("a"),
        lambda col: col("text").str.split("").list.len(),
        lambda col: col("text").str.split("a").list.get(0),
        lambda col: col("text").str.split("a").list.get(-2, null_on_oob=True),
        lambda col: col("text").str.split("").list.first(),
        lambda col: col("text").str.split("b").list.last().str.len_chars(),
        lambda col: col("text").str.split("").list.contains("a"),
        lambda col: col("text").str.split("a").list.join(", "),
        lambda col: col("tags").list.len(),
        lambda col: col("tags").list.get(1, null_on_oob=True),
        lambda col: col("tags").list.contains("b"),
        lambda col: col("tags").list.join("-"),
        table=texts(6).with_columns(
            random_table(6, 200, tags=[["a", None, "b"], [], None])["tags"]
        ),
    )


@pytest.mark.exhaustive
def test_lists_of_numbers_run_in_memory():
    assert_as_polars(
        lambda col: col("sizes").list.first() + col("sizes").list.contains(2),
        table=random_table(sizes=[[1, 2], [None, 3], [], None]),
        streams=False,
    )


def test_numbers_count_as_their_text():
    assert calculated("str.zfill(zip, 5)", zip=[1067, None])[0].to_pylist() == ["01067", None]


def test_dates_count_as_iso_text_with_a_warning():
    years, (warning,) = calculated("str.head(day, 4)", day=random_table()["day"].drop_nulls())
    assert "2024" in years.to_pylist()
    assert "str functions see them as 2024-01-31" in warning


def test_a_missing_group_is_refused():
    with pytest.raises(FieldError, match="has no group 1"):
        calculated(r'str.extract(code, "\d+")', code=["a1"])
    assert calculated(r'str.extract(code, "\d+", 0)', code=["a1"])[0].to_pylist() == ["1"]


def test_a_strict_function_fails_only_in_the_chosen_branch():
    formula = 'if(code != "x", str.to_integer(code), 0)'
    assert calculated(formula, code=["1", "x"])[0].to_pylist() == [1, 0]


@pytest.mark.parametrize(
    ("formula", "message"),
    [
        ("str.to_integer(code)", 'cannot convert "a-b" in row 2.*set strict to false'),
        ('list.get(str.split(code, "-"), 1)', "in row 1.*null_on_oob"),
        ("list.len(code)", "Expected a list.*str.split"),
        ('str.contains(code, "(")', "Invalid regular expression"),
        ('str.contains(code, "(a+)+")', "nested quantifiers"),
        ("str.slice(code, 1, -1)", "use str.head"),
        ('str.pad_start(code, 5, "ab")', "Use one character"),
        ("str.zfill(code, 1000000000)", "from 0 to 10,000"),
    ],
)
def test_an_error_says_what_to_do(formula, message):
    with pytest.raises(ExpressionError, match=message):
        calculated(formula, code=["1", "a-b"])
