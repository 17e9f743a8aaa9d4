"""A report of a batch is complete or is not made, and it shows data as text."""

from pathlib import Path

import openpyxl
import pytest
from selectolax.lexbor import LexborHTMLParser

from vgd_kernel import Flow, col, rule
from vgd_kernel.model.errors import RunFailedError

pytestmark = pytest.mark.usefixtures("in_empty_folder")


def daily(stock, **options):
    Path("sales.csv").write_text("shop,units\nx,1\ny,2\n")
    Path("stock.csv").unlink(missing_ok=True)
    if stock:
        Path("stock.csv").write_text("shop,units\n" + stock)
    Path("sent.html").unlink(missing_ok=True)
    flow = Flow("daily")
    checked = flow.read_table("stock.csv").check_table(rule.unique("shop"), name="Stock")
    sections = flow.gather(flow.read_table("sales.csv", name="Sales"), checked)
    sections.report("Daily", workbook="daily.xlsx", **options).file("sent.html")
    return flow


def texts(selector):
    page = LexborHTMLParser(Path("daily.report.html").read_text("utf-8"))
    return [node.text() for node in page.css(selector)]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("stock", ["x,5\nx,6\n", ""])
def test_the_last_report_stays_and_nothing_is_sent_if_an_input_fails(stock):
    daily("x,5\ny,6\n").run(wait=True).stop()
    page = Path("daily.report.html").read_bytes()

    with pytest.raises(RunFailedError):
        daily(stock).run(wait=True)

    assert Path("daily.report.html").read_bytes() == page
    assert sorted(openpyxl.load_workbook("daily.xlsx").sheetnames) == ["Sales", "Stock"]
    assert not Path("sent.html").exists()


@pytest.mark.exhaustive
def test_a_caught_failure_holds_the_report_back_too():
    flow = daily("x,5\nx,6\n")
    flow.catch().debug()

    with flow.run(wait=True) as run:
        assert 'This step did not run, because "Stock" failed.' in [x.text for x in run.logs()]
    assert not Path("daily.report.html").exists()


def test_a_partial_report_can_be_allowed():
    with pytest.raises(RunFailedError):
        daily("x,5\nx,6\n", allow_partial=True, wait=0).run(wait=True)

    assert texts(".warnings li") == ['No data was received from "Stock"; its section is missing.']
    assert Path("sent.html").exists()


@pytest.mark.exhaustive
def test_a_batch_waits_for_a_section_that_takes_longer_than_the_wait_time():
    flow = Flow("daily")
    start = flow.inject(payload=1)
    slow = start.delay(0.4)
    flow.gather(start.change(payload=2), slow).report("Daily", wait=0).file("sent.html")

    flow.run(wait=True).stop()

    assert Path("sent.html").read_text("utf-8").count("<h1") == 1
    assert sorted(texts(".number p")) == ["1", "2"]


def test_a_value_that_a_template_inserts_stays_text():
    value = "2*3*4 [x](http://a.example) <b> `y` & a_b_c"
    flow = Flow("daily")
    text = flow.inject(payload={"value": value, "markup": "*em*"}).template(
        "**{{payload.value}}** {{{payload.markup}}}\n\n`{{payload.value}}`"
    )
    text.report("Daily")

    flow.run(wait=True).stop()

    assert texts("section strong, section code, section em") == [value, "em", value]
    assert texts("section a") == []
    assert text.output().startswith("**2*3*4 [x]")


@pytest.mark.exhaustive
def test_a_remark_about_a_column_that_is_converted_later_is_not_printed():
    Path("sales.csv").write_text(
        'shop,amount\nx,"1.200,50"\ny,"3,25"\nx,open\nx,"7,00"\ny,"1,00"\n'
    )
    converted = Flow().read_table("sales.csv").clean_table(rule.to_number("amount", decimal=","))
    converted.group_rows("shop", amount=col("amount").sum()).report("Daily")

    converted.flow.run(wait=True).stop()

    assert texts("td") == ["x", "1,207.50", "y", "4.25"]
    assert not any("column type" in text or "as text" in text for text in texts(".warnings li"))
