"""What is hard to read or to reach in a page of JupyterLab: axe-core, and the size of texts."""

from __future__ import annotations

from pathlib import Path

from playwright.sync_api import Page, expect

AXE = Path(__file__).parents[2] / "node_modules/axe-core/axe.min.js"
DARK_THEME = "/lab/api/themes/@jupyterlab/theme-dark-extension/index.css"

STALE_ROWS = ".vgd-rows[aria-busy=true] .vgd-rows-body > :not(p):visible"
"""A preview is dimmed on purpose until its new rows arrive."""

RUN_AXE = """async where => {
  const found = [];
  const look = async (dark, options) => {
    const theme = document.body.appendChild(document.createElement('style'));
    theme.textContent = dark ? window.darkTheme : '';
    document.body.dataset.jpThemeLight = String(!dark);
    for (const editor of document.querySelectorAll('.vgd-editor')) {
      editor.dataset.theme = dark ? 'dark' : 'light';
    }
    document.getAnimations().forEach(each =>
      each.effect.getComputedTiming().endTime === Infinity ? each.cancel() : each.finish());
    const { violations } = await axe.run(where, { resultTypes: ['violations'], ...options });
    for (const { id, nodes } of violations) {
      for (const { any, all, none, target } of nodes) {
        const reasons = [...any, ...all, ...none].map(check => check.message).join('; ');
        found.push(`${dark ? 'dark' : 'light'}: ${id}: ${target.join(' ')}: ${reasons}`);
      }
    }
    theme.remove();
  };
  await look(true, { runOnly: ['color-contrast'] });  // the rest is the same in all themes
  await look(false, {});
  return found;
}"""

SMALL_TEXTS = """where => {
  const found = new Set();
  for (const root of document.querySelectorAll(where)) {
    const texts = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
    while (texts.nextNode()) {
      const { data, parentElement: box } = texts.currentNode;
      const size = parseFloat(getComputedStyle(box).fontSize);
      if (!data.trim() || size >= 11 || !box.checkVisibility()) continue;
      found.add(`${size} px: "${data.trim().slice(0, 30)}" in ${box.className || box.tagName}`);
    }
  }
  return [...found];
}"""
"""Texts that nobody reads with ease, by the size that they have where the view is not zoomed."""


def prepare(page: Page) -> None:
    """Bring axe-core into a page, and JupyterLab's dark theme, which `violations` puts on."""
    if page.evaluate("'darkTheme' in window"):
        return
    page.add_script_tag(path=AXE)
    page.evaluate(
        "async url => { window.darkTheme = await (await fetch(url)).text(); }", DARK_THEME
    )
    # JupyterLab's body has no height and hides what overflows: axe-core takes all texts for hidden
    page.evaluate("document.body.style.height = '100vh'")


def violations(page: Page, state: str, where: str = ".vgd-editor") -> list[str]:
    """Return what axe-core finds in a part of the page in both themes, and texts below 11 px."""
    expect(page.locator(STALE_ROWS)).to_have_count(0)
    found: list[str] = page.evaluate(RUN_AXE, where) + page.evaluate(SMALL_TEXTS, where)
    return [f"{state}: {text}" for text in found]
