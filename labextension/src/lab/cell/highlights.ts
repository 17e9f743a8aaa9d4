/**
 * Highlights text in notebook cells. It uses the browser's Highlight API, because decorations would
 * need JupyterLab's copy of CodeMirror, and this extension bundles its own.
 */

import type { EditorView } from '@codemirror/view';

export interface TextRange {
  readonly view: EditorView;
  readonly start: number;
  readonly end: number;
}

/** Highlights ranges in a style of `output.css`. Returns a function that removes them. */
export function highlightText(
  style: 'vgd-selected' | 'vgd-written',
  ranges: readonly TextRange[]
): () => void {
  if (typeof Highlight === 'undefined' || ranges.length === 0) return () => undefined;
  const highlight = CSS.highlights.get(style) ?? new Highlight();
  CSS.highlights.set(style, highlight);
  const texts = new Map(ranges.map(({ view }) => [view, view.state.doc]));
  let painted: Range[] = [];
  const erase = (): void => {
    for (const range of painted) highlight.delete(range);
  };
  const paint = (): void => {
    erase();
    painted = ranges.filter(({ view }) => view.state.doc === texts.get(view)).map(domRange);
    for (const range of painted) highlight.add(range);
  };
  // the editor replaces its text nodes when it colors or scrolls them
  const observer = new MutationObserver(paint);
  for (const { contentDOM } of texts.keys()) {
    observer.observe(contentDOM, { childList: true, characterData: true, subtree: true });
  }
  paint();
  return () => {
    observer.disconnect();
    erase();
  };
}

function domRange({ view, start, end }: TextRange): Range {
  const at = (offset: number) => view.domAtPos(Math.min(offset, view.state.doc.length));
  const [from, to, range] = [at(start), at(end), new Range()];
  range.setStart(from.node, from.offset);
  range.setEnd(to.node, to.offset);
  return range;
}
