/** Renders a Plotly figure with the host's Plotly if available, or else as a `Chart`. */

import { useEffect, useRef, useState, type JSX } from 'react';
import { parseFigure } from '../model/figure.js';
import { Chart } from './Chart.js';

/** A window event that requests Plotly. A listener that renders the figure cancels it. */
export const DRAWING_FIGURE = 'vgd-drawing-figure';

export interface FigureRequest {
  readonly element: HTMLElement;
  readonly figure: unknown;
  /** The figure is replaced, or no longer shown. */
  readonly signal: AbortSignal;
  readonly onError: () => void;
}

export function Figure({ figure }: { readonly figure: unknown }): JSX.Element {
  const box = useRef<HTMLDivElement>(null);
  const [size, setSize] = useState<{ width: number; height: number } | null>(null);
  useEffect(() => {
    const element = box.current;
    if (!element) return undefined;
    const controller = new AbortController();
    const onError = (): void => {
      setSize({ width: element.clientWidth, height: element.clientHeight });
    };
    const detail: FigureRequest = { element, figure, signal: controller.signal, onError };
    if (window.dispatchEvent(new CustomEvent(DRAWING_FIGURE, { detail, cancelable: true }))) {
      onError();
    }
    return () => {
      controller.abort();
    };
  }, [figure]);
  return (
    <div className="vgd-figure" data-testid="figure">
      {size ? <Chart picture={parseFigure(figure)} {...size} small={size.height < 150} /> : null}
      <div ref={box} />
    </div>
  );
}
