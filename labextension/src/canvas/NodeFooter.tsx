/** The footer below a node: its status, metrics and latest chart preview. */

import { useState, type JSX, type ReactNode } from 'react';
import { durationText } from '../model/time.js';
import type { DisplayEvent, NodeStatus } from '../model/frames.js';
import { builtinType } from '../model/palette.js';
import { DisplayedChart } from './DisplayedChart.js';
import { PREVIEW } from '../model/previewSpace.js';
import { useServices, useLive } from './context.js';
import { Icon } from './icons.js';
import { MetricsLine } from './overlay/MetricsLine.js';
import { useFooterWidth } from './stage/footerWidth.js';
import { usePreviews } from './stage/usePreviews.js';
import { PANELS } from './panels/index.js';
import { renderSlot, SLOTS } from './slots.js';

/** Space above a node for its badges and the footer's margin. */
const BADGES = 20;

/** A shorter duration says nothing about where a run spends its time. */
const MIN_DURATION_S = 0.1;

export function NodeFooter({ id, children }: { id: string; children: ReactNode }): JSX.Element {
  const { live } = useServices();
  const reported = useLive(live, store => store.node(id).status, `node:${id}`);
  const failure = useLive(live, store => store.failures().get(id), `node:${id}`);
  // a node that fails keeps the status of its last success
  const isOutdated =
    failure !== undefined && (reported ? reported.fill === 'green' : failure !== '');
  const status = isOutdated ? { fill: 'red', shape: 'ring', text: failure || 'failed' } : reported;
  const display = useLive(live, store => store.display(id), `node:${id}`);
  return (
    <div className="vgd-foot nodrag">
      {children}
      {status ? <Status id={id} status={status} /> : null}
      <MetricsLine id={id} line={status ? 1 : 0} />

      {renderSlot(SLOTS.nodeFooters, { id })}
      {display ? <Preview id={id} display={display} /> : null}
    </div>
  );
}

/** The status, truncated before the next node. The tooltip has the full text. */
function Status({ id, status }: { id: string; status: NodeStatus }): JSX.Element {
  const { store, palette, scope } = useServices();
  const maxWidth = useFooterWidth(id);
  const type = builtinType(palette, store.getSnapshot().byId.get(id)?.type ?? '');
  const panel = PANELS.find(({ statusLink }) => statusLink?.types.test(type));
  const { durationS = 0 } = status;
  const line = {
    className: 'vgd-status',
    'data-testid': `status-${id}`,
    'data-time': durationS >= MIN_DURATION_S ? durationText(durationS) : undefined,
    style: { maxWidth },
    children: (
      <>
        {status.shape ? (
          <i className={`vgd-mark vgd-mark-${status.shape}`} data-fill={status.fill} />
        ) : null}
        <span title={status.text}>{withHighlight(status)}</span>
      </>
    )
  };
  if (!panel) return <span {...line} />;
  return (
    <button
      {...line}
      type="button"
      title={panel.statusLink?.title}
      onClick={event => {
        event.stopPropagation();
        scope().ui.set({ panel: panel.id });
      }}
    />
  );
}

/** An ellipsis hides a box whole, so 57 is never cut to 5. */
function withWholeNumbers(text: string): ReactNode {
  return text
    .split(/(\d[\d,.]*\d)/)
    .map((part, at) => (at % 2 === 1 ? <data key={at}>{part}</data> : part));
}

function withHighlight({ text, highlight }: NodeStatus): ReactNode {
  const start = highlight ? text.indexOf(highlight) : -1;
  if (!highlight || start < 0) return withWholeNumbers(text);
  return (
    <>
      {withWholeNumbers(text.slice(0, start))}
      <mark>{withWholeNumbers(highlight)}</mark>
      {withWholeNumbers(text.slice(start + highlight.length))}
    </>
  );
}

/** A collapsible chart preview, which starts collapsed if it would cover something. */
function Preview({ id, display }: { id: string; display: DisplayEvent }): JSX.Element {
  const { side = 'below', box } = usePreviews().find(({ node }) => node === id) ?? {};
  const over = side === 'above' && box ? box.h - PREVIEW.height + BADGES : null;
  const [chosen, setChosen] = useState<boolean | null>(null);
  const folded = chosen ?? side === 'none';
  return (
    <div
      className="vgd-preview"
      data-side={side}
      data-testid={`preview-${id}`}
      style={over === null ? {} : { bottom: `calc(100% + ${over}px)` }}
    >
      <button
        type="button"
        className="vgd-fold"
        aria-expanded={!folded}
        aria-label={folded ? 'Show image' : 'Hide image'}
        onClick={() => {
          setChosen(!folded);
        }}
      >
        <Icon name={folded ? 'right' : 'down'} size={10} />
      </button>
      {folded ? null : <DisplayedChart display={display} width={200} height={104} small />}
    </div>
  );
}
