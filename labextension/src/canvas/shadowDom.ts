/** Queries of `document` that also look into shadow roots: marimo mounts widgets in one. */

export function focusedElement(root: DocumentOrShadowRoot = document): Element | null {
  const element = root.activeElement;
  return (element?.shadowRoot && focusedElement(element.shadowRoot)) ?? element;
}

/** The elements at a point of the window, topmost first. */
export function elementsAt(x: number, y: number, root: DocumentOrShadowRoot = document): Element[] {
  const elements = root.elementsFromPoint(x, y);
  const inner = elements[0]?.shadowRoot;
  return inner && inner !== root ? elementsAt(x, y, inner) : elements;
}
