"""The notebooks of the guide, as a schedule runs them and as a reader without widgets sees them."""

from __future__ import annotations

import base64
import re
from pathlib import Path
from typing import Any

import nbformat
import pandas as pd
import pytest
from guide_runs import NOTEBOOKS, PARAMETERS, Guide, running_guide
from nbclient import NotebookClient
from nbconvert import HTMLExporter
from traitlets.config import Config

from vgd_kernel.model.rights import ROLES

pytestmark = [pytest.mark.integration, pytest.mark.timeout(1200), pytest.mark.exhaustive]


@pytest.fixture(scope="module")
def guide(tmp_path_factory):
    with running_guide(tmp_path_factory.mktemp("guide")) as started:
        yield started


@pytest.fixture
def sales() -> pd.DataFrame:
    orders = pd.read_csv(NOTEBOOKS / "1_start/sales.csv", parse_dates=["date"])
    return orders.assign(revenue=orders["units"] * orders["price"])


def revenue_by(orders: pd.DataFrame, key: str | pd.Series) -> dict[str, float]:
    return orders.groupby(key)["revenue"].sum().to_dict()


def run(guide: Guide, name: str) -> dict[str, Any]:
    """Return the results of a notebook, which runs when it is first asked for."""
    results = guide.results(name)
    size = guide.begin(name).result().output.stat().st_size
    assert size < 600_000, "the notebook holds the state of its widgets"
    return results


def test_each_notebook_of_the_guide_has_a_test() -> None:
    names = {f"{file.parent.name}/{file.stem}" for file in NOTEBOOKS.glob("[0-9]*/[0-9]*.ipynb")}
    assert PARAMETERS.keys() == names
    tests = Path(__file__).read_text("utf-8")
    others = names - {"1_start/1_first_flow"}  # see test_main_job.py
    assert [name for name in others if f'"{name}"' not in tests] == []


@pytest.mark.parametrize(
    "name", ["1_start/6_pandas", "5_administration/2_sharing", "5_administration/3_go_live"]
)
def test_a_notebook_without_results_runs_to_its_end(guide: Guide, name: str) -> None:
    run(guide, name)


def test_the_canvas_notebook_sums_the_revenue_and_restores_its_flow(guide: Guide, sales) -> None:
    assert run(guide, "1_start/2_canvas") == {
        "revenue": revenue_by(sales, "product"),
        "north": revenue_by(sales[sales["region"] == "north"], "product"),
        "restored": True,
    }


def test_three_mistakes_in_a_report_are_found_and_fixed(guide: Guide, sales) -> None:
    managers = pd.DataFrame(
        {"region": ["north", "east", "south", "west"], "manager": ["Ada", "Bo", "Cy", "Di"]}
    )
    south_twice_and_no_west = managers.iloc[[0, 1, 2, 2]]
    wrong = sales[sales["units"] > 10].merge(south_twice_and_no_west, how="left")
    assert run(guide, "1_start/3_debug") == {
        "wrong": revenue_by(wrong, wrong["manager"].fillna("nobody")),
        "repeated_lines": [4, 5],
        "changed": ["Ada", "Cy"],
        "fixed": revenue_by(sales.merge(managers), "manager"),
    }
    text = (NOTEBOOKS / "1_start/3_debug.ipynb").read_text("utf-8")
    assert f"are worth {sales['revenue'].sum():,.2f}" in text
    assert f"adds up to {wrong['revenue'].sum():,.2f}" in text


def test_a_pandas_function_is_a_step_with_a_parameter(guide: Guide, sales) -> None:
    due = {days: sales["date"] + pd.offsets.BDay(days) for days in (10, 30)}
    assert run(guide, "1_start/4_extend") == {
        "after_10_days": revenue_by(sales, due[10].dt.strftime("%Y-%m")),
        "after_30_days": revenue_by(sales, due[30].dt.strftime("%Y-%m")),
        "unpaid": (due[10] > "2026-03-18").sum(),
    }


def test_troubleshooting_explains_a_misspelled_column_and_a_bad_cell(guide: Guide) -> None:
    results = run(guide, "1_start/5_problems")
    (problem,) = results["problems"]
    assert 'Did you mean "units"?' in problem
    assert '"two" in row 3' in results["refusal"]
    assert results["fixed"] == {"bolts": 9, "valves": 3}


def test_messages_are_sorted_split_joined_and_remembered(guide: Guide) -> None:
    results = run(guide, "3_automation/1_routing")
    assert (results["long_lives"], results["richest"]) == ([5, 83], "Norway")
    assert len(results["continents"]) == 5
    assert results["tips"] == [39, 205]


def test_a_table_is_labeled_and_two_prompts_are_compared(guide: Guide) -> None:
    results = run(guide, "4_ai/1_labeling")
    assert (results["labeled"], results["accuracy"]) == (6, [0.33, 0.5])
    assert 0 < results["costs"][0] < results["costs"][1]
    assert results["types"] == ["Int64", "boolean"]


def test_a_modbus_device_raises_an_alarm_on_the_page_of_an_edge_worker(guide: Guide) -> None:
    assert run(guide, "3_automation/4_modbus") == {
        "changes": ["Normal", "**Alarm:** the oven is above 200 °C."],
        "worker": "line-1",
        "tiles": ["number", "figure", "alarm"],
    }


def test_a_flow_of_node_red_answers_requests(guide: Guide) -> None:
    results = run(guide, "6_coming_from/1_node_red")
    assert results == {"best": "2019-12-30", "answered": 200, "missing": 404}


def test_a_csv_becomes_a_job_whose_runs_keep_their_pages(guide: Guide) -> None:
    results = run(guide, "2_data/1_reports")
    assert results == {"states": ["succeeded"] * 2, "has_monday": [False, True]}


def test_a_deployment_goes_on_when_its_worker_is_killed(guide: Guide) -> None:
    results = run(guide, "3_automation/2_deploy")
    assert results == {"districts": 50, "rush_after_the_kill": True, "state": "running"}


def test_jobs_and_workflows_run_notebooks(guide: Guide) -> None:
    results = run(guide, "2_data/5_pipelines")
    assert results["states"] == ["succeeded"] * 3
    assert results["summary"] == "AAPL grew the most, and MSFT varied the least."


def test_a_late_load_makes_one_mart_stale_until_it_is_refreshed(guide: Guide) -> None:
    results = run(guide, "2_data/6_stale")
    assert results["late"] == ["2_data/warehouse/unpaid.csv", "payments"]
    jobs = ("load payments", "unpaid")
    assert results["steps"] == [[name, "2026-03-02", "succeeded"] for name in jobs]


def test_a_sweep_finds_its_best_value_and_workers_score_a_folder(guide: Guide) -> None:
    results = run(guide, "2_data/7_for_each")
    assert (results["best_depth"], results["days"], results["written"]) == (4, 4, 4)
    assert set(results["workers"]) <= {"local-1", "local-2"}


def test_a_failed_job_is_retried_and_sends_its_report(guide: Guide) -> None:
    results = run(guide, "2_data/2_jobs")
    assert results["failure"] == ["failed", "revenue", "$3.20"]
    assert results["retry"] == ["succeeded", "reused"]
    assert results["revenue"] == [67.5, 22.4, 45.9]
    mails = {recipients[0]: mail for recipients, mail in guide.mailbox.mails}
    (page,) = mails["team@plant.example"].iter_attachments()
    assert "Revenue by region" in page.get_content()
    assert "67.5" in mails["chat@plant.example"].get_body().get_content()


def test_flows_are_held_recorded_tested_and_restored(guide: Guide) -> None:
    results = run(guide, "3_automation/8_testing")
    assert (results["generous"], results["held"], results["changed"]) == (9, 7, 1)
    assert results["differs"] == ["count", "thank", "usual"]
    assert results["restored"] is True


def test_nodes_are_made_of_functions_and_classes(guide: Guide) -> None:
    results = run(guide, "3_automation/9_nodes")
    assert results["correct"] > 140
    assert results["milestones"] == ["number 3", "number 6"]


def test_the_roles_of_a_hub_are_those_of_the_platform(guide: Guide) -> None:
    assert run(guide, "5_administration/1_hub")["roles"].keys() == ROLES.keys()


def test_manuals_are_indexed_asked_and_evaluated(guide: Guide) -> None:
    results = run(guide, "4_ai/2_rag")
    assert (results["embedded_again"], results["source"]) == (1, "bcrypt.rst")
    assert results["mrr"]["hybrid"] >= results["mrr"]["vectors"] > 0.5
    assert min(results["whole"][score] for score in ("recall", "cited", "with_sources")) > 0.8


def test_without_a_model_the_notebook_of_the_agent_still_survives_a_kill(guide: Guide) -> None:
    results = run(guide, "4_ai/3_agent")
    assert (results["survived"], results["reports"]) == (
        True,
        ["16 degrees", "Mild in Paris today."],
    )


def test_an_offered_flow_answers_by_every_protocol(guide: Guide) -> None:
    results = run(guide, "4_ai/4_publish")
    assert (results["prices"], results["refused"]) == ([{"euros": 10.4}] * 3, [401, 400])
    assert results["booked"] == "A teapot goes to Bergen, booked by ada"


def test_a_bad_canary_is_rolled_back_and_the_good_revision_promoted(guide: Guide) -> None:
    results = run(guide, "3_automation/3_rollouts")
    assert results["verdicts"] == ["not judged", "rolled back", "not judged"]
    assert (results["change_failure_rate"], results["stage"]) == (0.5, "shop.production")
    assert results["rehearsal"] == "rehearsed"


def test_numbers_are_committed_the_mesh_is_drawn_and_a_table_is_summed(guide: Guide) -> None:
    results = run(guide, "3_automation/6_mesh")
    assert (results["numbers"], results["total"]) == ([1, 2, 3, 4], [{"boxes": 42}])
    assert results["roles"] == ["server", "worker"]


def test_pods_come_with_a_rush_and_go_after_it(guide: Guide) -> None:
    pods = run(guide, "5_administration/4_k8s")["pods"]
    assert pods == {"before": 1, "rush": 22, "after": 1}


def test_a_model_drifts_and_is_replaced_while_it_is_served(guide: Guide) -> None:
    results = run(guide, "4_ai/5_models")
    accuracy = results["accuracy"]
    assert (results["drifted"], results["second_of_ten"]) == (["bill"], 2)
    assert min(accuracy["fresh"], accuracy["retrained"]) > 0.85 > 0.7 > accuracy["stale"]
    assert results["leaves"] == [False, True]


def test_code_is_stopped_at_its_limit_and_the_flow_keeps_running(guide: Guide) -> None:
    assert run(guide, "3_automation/7_sandbox") == {
        "stopped": ["sandbox-cpu"],
        "sums": [45, 4950],
        "level": "High",
    }


def test_rows_are_inserted_and_summed_with_sql(guide: Guide) -> None:
    assert run(guide, "2_data/3_sql") == {"totals": {"bolt": 1.25, "pump": 1290}}


def test_a_daily_load_catches_up_after_an_outage(guide: Guide) -> None:
    results = run(guide, "2_data/4_api_load")
    assert results == {"outage": ["failed", True], "amounts": [999, 40, 62.5]}


def test_sensor_data_is_watched_buffered_and_stored(guide: Guide) -> None:
    assert run(guide, "3_automation/5_sensors") == {
        "hits": [False, True],
        "delivered": ["0", "1", "2"],
        "stock": [{"part": "bolt", "count": 38}],
        "unusual": [70],
        "warned_in_time": True,
    }


def test_the_webhook_for_n8n_users_takes_both_branches(guide: Guide) -> None:
    assert run(guide, "6_coming_from/2_n8n")["replies"] == [
        [200, {"id": 1, "status": "accepted"}],
        [202, {"id": 2, "status": "review"}],
    ]


def test_the_workflow_for_airflow_users_is_scheduled_and_exported(guide: Guide) -> None:
    results = run(guide, "6_coming_from/3_airflow")
    days = ("03-27", "03-28", "03-31", "04-01")
    assert results["due_times"] == [f"2025-{day}T06:00:00+00:00" for day in days]
    compile(results["dag"], "dag.py", "exec")
    assert all(text in results["dag"] for text in ("AAPL", "AMZN", "0 6 * * "))


def test_the_tables_for_knime_users_are_joined_and_grouped(guide: Guide) -> None:
    assert run(guide, "6_coming_from/4_knime") == {"revenue": {"North": 650, "South": 320}}


def test_the_message_that_caused_an_error_is_found(guide: Guide) -> None:
    results = run(guide, "3_automation/8_testing")
    (error,) = results["errors"]
    assert ("JSON" in error, results["bad_input"]) == (True, '{"celsius": 21,}')


def test_where_no_widget_can_show_a_picture_of_the_flow_stands_in(tmp_path: Path) -> None:
    cell = "from vgd_kernel import Flow\nflow = Flow()\nflow.add('inject', name='seen')\nflow"
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(cell)])
    no_ports = Config(KernelManager={"transport": "ipc", "ip": str(tmp_path / "kernel")})
    NotebookClient(notebook, kernel_name="vgd", config=no_ports, store_widget_state=False).execute()
    html, _ = HTMLExporter(template_name="basic").from_notebook_node(notebook)
    (picture,) = re.findall(r'<img[^>]*src="data:image/svg\+xml;base64,([^"]+)"', html)
    assert ">seen</text>" in base64.b64decode(picture).decode()


def test_the_plant_has_a_ticket_for_each_anomaly_and_rejects_a_bad_model(guide: Guide) -> None:
    results = run(guide, "4_ai/6_plant")
    text, advice = results["question"]
    assert text.startswith("pump-2 vibrates at 8.5 mm/s")
    assert "the bearing is worn" in advice
    assert results["repairs"] == [["pump-2", 8.5]]
    good, bad = results["nights"]
    assert good["verdict"] in ("passed", "too little traffic")
    assert bad == {"version": good["version"] + 1, "verdict": "rolled back"}
    no_warning, warning = results["warnings"]
    assert no_warning == ""
    assert "rolled back after reaching 1 of 3 devices: alarm rate: 1 vs. 0" in warning
    totals = results["totals"]
    assert totals["tickets"] == totals["anomalies"]
    assert totals["anomalies"][1:] == [1, 0]
    assert totals["anomalies"][0] >= 10
