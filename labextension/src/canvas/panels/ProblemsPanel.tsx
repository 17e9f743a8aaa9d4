/** The Problems panel, which lists each cause once with links to the affected nodes. */

import { useMemo, type JSX } from 'react';
import { isConfig, configLabel } from '../../model/configs.js';
import { labelOf, tabOf, type Entry } from '../../model/entry.js';
import { nodeLabel } from '../../model/labels.js';
import { ownWarnings } from '../../model/nodeData.js';
import { causesOf, type Cause } from '../../model/problems.js';
import { useEditor, useLive, useSnapshot } from '../context.js';
import { useNodeData } from '../data/useNodeData.js';
import { Icon } from '../icons.js';
import { useWarnedNodes } from '../RunState.js';

export function ProblemsPanel(): JSX.Element {
  const { live } = useEditor();
  const problems = useLive(live, view => view.state().problems, 'state');
  const causes = useMemo(() => causesOf(problems), [problems]);
  const errors = causes.filter(({ severity }) => severity === 'error');
  const warnings = causes.filter(({ severity }) => severity !== 'error');
  const warned = useWarnedNodes();
  return (
    <div className="vgd-panel-body" data-testid="problems-panel">
      {errors.length > 0 ? <List causes={errors} label="Problems" /> : null}
      {causes.length + warned.length === 0 ? (
        <p className="vgd-quiet">No problems found. The flow is checked when it runs.</p>
      ) : null}
      {warnings.length > 0 ? (
        <>
          <h3 className="vgd-causes-head">
            {warnings.length === 1 ? '1 warning' : `${warnings.length} warnings`}
          </h3>
          <List causes={warnings} label="Warnings" />
        </>
      ) : null}
      {warned.length > 0 ? <h3 className="vgd-causes-head">Warnings about the data</h3> : null}
      {warned.map(({ id }) => (
        <DataWarnings key={id} node={id} />
      ))}
    </div>
  );
}

function DataWarnings({ node }: { readonly node: string }): JSX.Element {
  const { live } = useEditor();
  const { data } = useNodeData(node);
  const own = data ? ownWarnings(data.outputs[0]?.messages.at(-1), data) : [];
  const texts = own.length > 0 ? own : [live.node(node).status?.text ?? ''];
  const places = [{ node, field: '' }];
  return (
    <ul className="vgd-causes" aria-label="Warnings about the data" data-verbatim="">
      {texts.map(text => (
        <Row key={text} cause={{ severity: 'warning', text, places }} />
      ))}
    </ul>
  );
}

function List(props: { readonly causes: readonly Cause[]; readonly label: string }): JSX.Element {
  return (
    <ul className="vgd-causes" aria-label={props.label}>
      {props.causes.map(cause => (
        <Row key={`${cause.places[0]?.node} ${cause.text}`} cause={cause} />
      ))}
    </ul>
  );
}

function Row({ cause }: { readonly cause: Cause }): JSX.Element {
  const { store } = useEditor();
  const { byId } = useSnapshot(store);
  const { severity, text, places } = cause;
  const [finding, ...advice] = text.split('; expected ');
  return (
    <li data-severity={severity}>
      <Icon name="catch" size={14} />
      <div>
        <div className="vgd-cause-places">
          {places.map(({ node, field }) => (
            <Place key={node} entry={byId.get(node)} field={places.length === 1 ? field : ''} />
          ))}
        </div>
        <p title={text}>{finding}</p>
        {advice.length > 0 ? <small>Expected {advice.join('; expected ')}</small> : null}
      </div>
    </li>
  );
}

/** A link to a node, or "Flow" for a problem without one. */
function Place(props: { readonly entry: Entry | undefined; readonly field: string }): JSX.Element {
  const { entry, field } = props;
  const { store, palette, actions } = useEditor();
  if (!entry) return <span>Flow</span>;
  const type = palette.get(entry.type);
  const tab = store.getSnapshot().byId.get(tabOf(entry));
  const name = isConfig(entry, palette) ? configLabel(entry, type) : nodeLabel(entry, type);
  return (
    <button
      type="button"
      className="vgd-link"
      data-testid={`problem-of-${entry.id}`}
      onClick={() => {
        actions.goTo(entry.id);
      }}
      onDoubleClick={() => {
        actions.open(entry.id);
      }}
    >
      {name} <small>{[tab ? labelOf(tab) : '', field].filter(Boolean).join(' · ')}</small>
    </button>
  );
}
