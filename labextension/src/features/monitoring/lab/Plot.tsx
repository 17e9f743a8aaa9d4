/** Renders a Plotly figure. The library is loaded from the server on first use. */

import { createContext, useContext, useEffect, useRef, useState, type JSX } from 'react';
import { secondsOf, type Figure } from '../model/charts.js';
import { objectsOf } from '../../../model/entry.js';
import { reasonOf } from '../../../model/reason.js';
import type { Plotly } from '../../../lab/figures/plotly.js';

export const PlotlyContext = createContext<() => Promise<Plotly>>(() =>
  Promise.reject(new Error('Plotly is not available.'))
);

const CONFIG = { displayModeBar: false, doubleClick: false, showTips: false };

interface PlotProps {
  readonly figure: Figure;
  readonly height: number;
  readonly label: string;
  /** Called when the user drags over a time range. */
  readonly onStretch?: (start: number, end: number) => void;
  /** Called with the `customdata` of a clicked point. */
  readonly onPick?: (key: string) => void;
}

export function Plot(props: PlotProps): JSX.Element {
  const { figure, height, label } = props;
  const load = useContext(PlotlyContext);
  const box = useRef<HTMLDivElement>(null);
  const latest = useRef(props);
  const isHeard = useRef(false);
  const [plotly, setPlotly] = useState<Plotly | null>(null);
  const [failure, setFailure] = useState('');
  const [width, setWidth] = useState(0);
  const [isDragged, setDragged] = useState(false);

  useEffect(() => {
    latest.current = props;
  });

  useEffect(() => {
    const element = box.current;
    if (!element) return undefined;
    const sizes = new ResizeObserver(() => {
      if (element.clientWidth > 0) setWidth(element.clientWidth);
    });
    const drop = (): void => {
      setDragged(false);
    };
    sizes.observe(element);
    window.addEventListener('mouseup', drop);
    return () => {
      sizes.disconnect();
      window.removeEventListener('mouseup', drop);
      plotly?.purge(element);
    };
  }, [plotly]);

  useEffect(() => {
    const fail = (error: unknown): void => {
      setFailure(reasonOf(error));
    };
    if (!plotly) load().then(setPlotly, fail);
    if (!plotly || !box.current || width === 0 || isDragged) return;
    const layout = { ...figure.layout, width, height };
    // Plotly mutates its arguments
    plotly
      .react(box.current, ...structuredClone([figure.data, layout] as const), CONFIG)
      .then(drawn => {
        setFailure('');
        if (isHeard.current) return;
        isHeard.current = true;
        drawn.on('plotly_relayout', ({ 'xaxis.range[0]': start, 'xaxis.range[1]': end }) => {
          if (typeof start !== 'string' || typeof end !== 'string') return;
          latest.current.onStretch?.(secondsOf(start), secondsOf(end));
        });
        drawn.on('plotly_click', ({ points }) => {
          const key = objectsOf(points)[0]?.['customdata'];
          if (typeof key === 'string') latest.current.onPick?.(key);
        });
      }, fail);
  }, [load, plotly, figure, width, height, isDragged]);

  return (
    <>
      {failure ? <p className="vgd-side-reason">Could not render the chart: {failure}</p> : null}
      <div
        ref={box}
        className="vgd-ops-plot"
        style={{ height }}
        role="img"
        aria-label={label}
        onMouseDownCapture={() => {
          setDragged(true);
        }}
      />
    </>
  );
}
