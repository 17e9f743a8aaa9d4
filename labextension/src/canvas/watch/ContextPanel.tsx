/** The Context panel, which shows, edits and deletes node, flow and global context values. */

import { useState, type JSX } from 'react';
import { isObject, textOf, type Json, type JsonObject } from '../../model/entry.js';
import { useEditor, useLive } from '../context.js';
import { Icon } from '../icons.js';
import { ToolButton } from '../ToolButton.js';
import { ValueTree } from '../values/ValueTree.js';
import { askOrNotify, useAnswer } from './requests.js';
import { JsonDraft } from './JsonDraft.js';
import { useScopes } from './useScopes.js';

/** The auto-refresh interval. */
const EVERY_MS = 1500;

/** With at most this many scopes, the nonempty ones start expanded. */
const FEW = 4;

interface Scoped {
  readonly store: string;
  readonly scope: string;
  readonly size: number;
}

export function ContextPanel(): JSX.Element {
  const { live } = useEditor();
  const { running } = useLive(live, store => store.state(), 'state');
  const [follow, setFollow] = useState(true);
  const [chosen, setChosen] = useState<Readonly<Record<string, boolean>>>({});
  const listed = useAnswer(running ? 'context.list' : '', {}, follow ? EVERY_MS : 0);
  const scopes = scopesOf(listed.value);
  const stores = new Set(scopes.map(({ store }) => store));
  if (!running) {
    return <p className="vgd-panel-hint">Context data is shown while the flow is running.</p>;
  }
  return (
    <>
      <div className="vgd-panel-tools">
        <label className="vgd-tick">
          <input
            type="checkbox"
            checked={follow}
            onChange={event => {
              setFollow(event.target.checked);
            }}
          />
          Auto-refresh
        </label>
        <span className="vgd-spring" />
        <ToolButton
          name="context-refresh"
          icon="refresh"
          label="Refresh"
          onClick={listed.refresh}
        />
      </div>
      <div className="vgd-panel-body vgd-log" data-testid="context-panel">
        {listed.reason ? <p className="vgd-panel-hint">{listed.reason}</p> : null}
        {scopes.map(scoped => {
          const key = stores.size > 1 ? `${scoped.store}/${scoped.scope}` : scoped.scope;
          const unfolded = chosen[key] ?? (scoped.size > 0 && scopes.length <= FEW);
          return (
            <Scope
              key={key}
              scoped={scoped}
              withStore={stores.size > 1}
              open={unfolded}
              everyMs={follow ? EVERY_MS : 0}
              onToggle={() => {
                setChosen({ ...chosen, [key]: !unfolded });
              }}
            />
          );
        })}
      </div>
    </>
  );
}

function Scope(props: {
  readonly scoped: Scoped;
  readonly withStore: boolean;
  readonly open: boolean;
  readonly everyMs: number;
  readonly onToggle: () => void;
}): JSX.Element {
  const { scoped, open } = props;
  const { kind, name } = useScopes()(scoped.scope);
  return (
    <section className="vgd-scope" data-testid={`scope-${scoped.scope}`}>
      <button
        type="button"
        className="vgd-scope-head"
        aria-expanded={open}
        onClick={props.onToggle}
      >
        <Icon name={open ? 'down' : 'right'} size={11} />
        <span className="vgd-scope-kind">{kind}</span>
        {name ? <b>{name}</b> : null}
        {props.withStore ? <span className="vgd-quiet">{scoped.store}</span> : null}
        <span className="vgd-spring" />
        <span className="vgd-count">{scoped.size}</span>
      </button>
      {open ? <Values scoped={scoped} everyMs={props.everyMs} /> : null}
    </section>
  );
}

function Values({ scoped, everyMs }: { scoped: Scoped; everyMs: number }): JSX.Element {
  const { host, live } = useEditor();
  const { scope, store } = scoped;
  const { value, take, reason } = useAnswer('context.read', { scope, store }, everyMs);
  const [editing, setEditing] = useState<{ key: string; text: string } | null>(null);
  const response = isObject(value) ? value : {};
  const values = isObject(response['values']) ? Object.entries(response['values']) : [];
  const ref = typeof response['ref'] === 'number' ? response['ref'] : null;

  const change = async (question: string, args: JsonObject): Promise<void> => {
    const answer = await askOrNotify(host, live, question, { scope, store, ...args });
    if (answer !== null) take(answer);
  };
  const edit = async (key: string): Promise<void> => {
    if (ref === null) return;
    const text = await askOrNotify(host, live, 'value.text', { ref, path: [key] });
    const shown = (values.find(([each]) => each === key) ?? [])[1];
    if (typeof text !== 'string') return;
    setEditing({ key, text: typeof shown === 'string' ? JSON.stringify(text) : text });
  };
  const save = async (key: string, changed: Json): Promise<void> => {
    await change('context.set', { path: pathOf(key), value: changed });
    setEditing(null);
  };
  return (
    <div className="vgd-scope-values">
      {reason ? <p className="vgd-quiet">{reason}</p> : null}
      {values.length === 0 && !reason ? <p className="vgd-quiet">empty</p> : null}
      {values.map(([key, item]) => (
        <div key={key} className="vgd-context-value" data-testid={`context-${key}`}>
          {editing?.key === key ? (
            <>
              <span className="vgd-key">{key}:</span>
              <JsonDraft
                text={editing.text}
                label={`Value of ${key} as JSON`}
                name="context"
                save="context-save"
                onSave={changed => void save(key, changed)}
                onCancel={() => {
                  setEditing(null);
                }}
              />
            </>
          ) : (
            <>
              <ValueTree
                value={item}
                name={key}
                path={[key]}
                source={ref === null ? undefined : { ref, path: [key] }}
              />
              <span className="vgd-line-tools">
                <button
                  type="button"
                  title="Edit"
                  aria-label={`Edit ${key}`}
                  data-testid="context-edit"
                  onClick={() => void edit(key)}
                >
                  <Icon name="pencil" size={12} />
                </button>
                <button
                  type="button"
                  title="Delete"
                  aria-label={`Delete ${key}`}
                  data-testid="context-delete"
                  onClick={() => void change('context.delete', { path: pathOf(key) })}
                >
                  <Icon name="trash" size={12} />
                </button>
              </span>
            </>
          )}
        </div>
      ))}
    </div>
  );
}

/** A key as a path of one step. */
function pathOf(key: string): string {
  return /^[A-Za-z_$][\w$]*$/.test(key) ? key : `[${JSON.stringify(key)}]`;
}

function scopesOf(answer: Json): Scoped[] {
  const stores: unknown = isObject(answer) ? answer['stores'] : null;
  if (!Array.isArray(stores)) return [];
  const scopes = stores.filter(isObject).flatMap(item =>
    Object.entries(isObject(item['scopes']) ? item['scopes'] : {}).map(([scope, size]) => ({
      store: textOf(item['name']),
      scope,
      size: Number(size)
    }))
  );
  const rank = ({ scope }: Scoped): number =>
    scope === 'global' ? 0 : scope.includes(':') ? 2 : 1;
  return scopes.sort((one, other) => rank(one) - rank(other));
}
