/** The Charts panel: the latest chart or image that each node displayed. */

import { useLayoutEffect, useRef, useState, type JSX } from 'react';
import { nodeLabel } from '../model/labels.js';
import { DisplayedChart } from './DisplayedChart.js';
import { useEditor, useLive, useSnapshot } from './context.js';

export function OutputPanel(): JSX.Element {
  const { store, live, palette, actions } = useEditor();
  const { byId } = useSnapshot(store);
  const displays = useLive(live, view => view.displays(), 'displays');
  const body = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(280);
  useLayoutEffect(() => {
    if (body.current) setWidth(Math.max(200, body.current.clientWidth - 24));
  }, []);
  return (
    <div className="vgd-panel-body" ref={body} data-testid="output-panel">
      {displays.map(display => {
        const entry = byId.get(display.node);
        const label = entry ? nodeLabel(entry, palette.get(entry.type)) : display.node;
        return (
          <section className="vgd-display" key={display.node}>
            <button
              type="button"
              className="vgd-display-name"
              disabled={!entry}
              onClick={() => {
                actions.reveal(display.node);
              }}
            >
              {label}
            </button>
            <DisplayedChart display={display} width={width} height={Math.round(width * 0.62)} />
          </section>
        );
      })}
      {displays.length === 0 ? (
        <p className="vgd-quiet">Charts and images from nodes such as plot appear here.</p>
      ) : null}
    </div>
  );
}
