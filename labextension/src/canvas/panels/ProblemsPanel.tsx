/** The Problems panel, which lists each cause once with links to the affected nodes. */

import { useMemo, type JSX } from 'react';
import { isConfig, configLabel } from '../../model/configs.js';
import { labelOf, tabOf, type Entry } from '../../model/entry.js';
import { nodeLabel } from '../../model/labels.js';
import { causesOf, type Cause } from '../../model/problems.js';
import { useEditor, useLive, useSnapshot } from '../context.js';
import { Icon } from '../icons.js';

export function ProblemsPanel(): JSX.Element {
  const { live } = useEditor();
  const problems = useLive(live, view => view.state().problems, 'state');
  const causes = useMemo(() => causesOf(problems), [problems]);
  const errors = causes.filter(({ severity }) => severity === 'error');
  const warnings = causes.filter(({ severity }) => severity !== 'error');
  return (
    <div className="vgd-panel-body" data-testid="problems-panel">
      {errors.length > 0 ? (
        <List causes={errors} label="Problems" />
      ) : (
        <p className="vgd-quiet">
          No problems found in the settings and wires, which are checked when the flow runs.
          Warnings about data are in the data panel.
        </p>
      )}
      {warnings.length > 0 ? (
        <>
          <h3 className="vgd-causes-head">
            {warnings.length === 1 ? '1 warning' : `${warnings.length} warnings`}
          </h3>
          <List causes={warnings} label="Warnings" />
        </>
      ) : null}
    </div>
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
