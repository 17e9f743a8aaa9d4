"""The HTML page of a job's report: a header with its owner, time and downloads, and the report."""

from collections.abc import Iterable, Sequence
from datetime import UTC, datetime
from urllib.parse import urlencode

from tornado.template import Template

from vgd_kernel.features.jobs.model import Job, JobRun

POLICY = "sandbox allow-scripts allow-downloads allow-popups"
"""A report may contain its author's scripts, so it gets its own origin without any login."""

EARLIER = 12
"""Number of other runs that the page links to."""

_STYLE = """
  :root { color-scheme: light dark }
  body { font: 14px/1.4 system-ui, sans-serif; margin: 0; height: 100vh }
  body { display: flex; flex-direction: column }
  header { display: flex; flex-wrap: wrap; align-items: center; gap: .4rem 1rem }
  header { padding: .6rem 1.25rem; background: light-dark(#f6f8fa, #1c2128) }
  header { border-bottom: 1px solid light-dark(#d8dee4, #3d444d) }
  h1 { font-size: 1rem; margin: 0 }
  header p { margin: 0 auto 0 0; color: light-dark(#59636e, #9198a1) }
  a { color: light-dark(#1565c0, #90caf9); text-decoration: none }
  a:hover { text-decoration: underline }
  details { position: relative } summary { cursor: pointer }
  ul { position: absolute; right: 0; margin: .5rem 0 0; padding: .5rem 1rem; list-style: none }
  ul { background: Canvas; border: 1px solid light-dark(#d8dee4, #3d444d); border-radius: 6px }
  li { white-space: nowrap; padding: .15rem 0 }
  [role=alert] { margin: 0; padding: .6rem 1.25rem; white-space: pre-wrap }
  [role=alert] { background: light-dark(#ffebe9, #3c1618) }
  iframe { flex: 1; border: 0 } main { margin: 4rem auto; max-width: 36rem; font-size: 16px }
"""

_HEAD = f"""<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>{{{{ title }}}}</title>
<style>{_STYLE}</style>
"""

_PAGE = Template(
    _HEAD
    + """<header>
  <h1>{{ title }}</h1>
  <p>{{ about }}</p>
  <a href="{{ link(format='pdf') }}">PDF</a>
  <a href="{{ link(format='html') }}">HTML</a>
  {% if files %}<details><summary>Files ({{ len(files) }})</summary><ul>
    {% for name in files %}<li><a href="{{ link(file=name) }}">{{ name }}</a></li>{% end %}
  </ul></details>{% end %}
  {% if others %}<details><summary>Other runs</summary><ul>
    {% for id, when in others %}<li><a href="?run={{ id }}">{{ when }}</a></li>{% end %}
  </ul></details>{% end %}
</header>
{% if warning %}<p role="alert">{{ warning }}</p>{% end %}
<iframe title="Report" srcdoc="{{ page }}"></iframe>
"""
)

_NOTHING = Template(_HEAD + "<main><h1>{{ title }}</h1><p>{{ text }}</p></main>")


def report_page(
    job: Job, run: JobRun, page: bytes, *, files: Iterable[str], runs: Sequence[JobRun], error: str
) -> bytes:
    """Render the page. Its links are only query strings, so they work at any URL.

    Args:
        run: The run that produced the report.
        files: Names of the downloads.
        runs: All runs of the job, newest first.
        error: The reason for a failure, if the reader may see it.
    """
    others = [each for each in runs if each.state == "succeeded" and each.id != run.id]
    last = next((each for each in runs if each.state in ("succeeded", "failed")), run)
    warning = ""
    if run.state != "succeeded":
        warning = f"This run did not succeed, so its report is incomplete. {error}".strip()
    elif last.state == "failed":
        warning = f"The latest run ({_when(last)}) failed. This report is from an earlier run."
    return _PAGE.generate(
        title=job.name,
        about=" · ".join(filter(None, (job.owner, _when(run)))),
        link=lambda **query: f"?{urlencode({'run': run.id, **query})}",
        files=list(files),
        others=[(each.id, _when(each)) for each in others[:EARLIER]],
        warning=warning,
        page=page.decode("utf-8-sig", "replace"),
    )


def no_report_page(text: str) -> bytes:
    """Return a page that says why there is no report to be seen."""
    return _NOTHING.generate(title="No report", text=text)


def _when(run: JobRun) -> str:
    """Format the time of a run as the report below the header does."""
    moment = datetime.fromtimestamp(run.finished or run.scheduled, UTC)
    return f"{moment.day} {moment:%B %Y, %H:%M %Z}"
