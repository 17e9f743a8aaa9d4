/** The Config nodes panel, which lists config nodes and their users, and deletes unused ones. */

import { useMemo, useState, type CSSProperties, type JSX } from 'react';
import { removeEntries } from '../../model/commands.js';
import { configLabel, isConfig, usersOf } from '../../model/configs.js';
import { nodeLabel } from '../../model/labels.js';
import { builtinType } from '../../model/palette.js';
import { useEditor, useSnapshot } from '../context.js';
import { Icon } from '../icons.js';

export function ConfigPanel(): JSX.Element {
  const { store, palette, actions } = useEditor();
  const { entries } = useSnapshot(store);
  const [unusedOnly, setUnusedOnly] = useState(false);
  const [openId, setOpenId] = useState('');
  const configs = useMemo(
    () => entries.filter(entry => isConfig(entry, palette)),
    [entries, palette]
  );
  const users = useMemo(
    () => usersOf(entries, new Set(configs.map(({ id }) => id))),
    [entries, configs]
  );
  const used = (id: string): number => users.get(id)?.length ?? 0;
  // flow-wide config nodes, which no node refers to
  const needed = (type: string): boolean =>
    ['global-config', 'python environment', 'sandbox'].includes(builtinType(palette, type));
  const unused = configs.filter(({ id, type }) => used(id) === 0 && !needed(type));
  const shown = unusedOnly ? unused : configs;
  const types = [...new Set(shown.map(({ type }) => type))].sort();
  const remove = (ids: readonly string[]): void => {
    store.change(writer => {
      removeEntries(writer, new Set(ids));
    });
  };
  return (
    <>
      <div className="vgd-panel-tools">
        <label className="vgd-enable">
          <input
            type="checkbox"
            checked={unusedOnly}
            data-testid="configs-unused"
            onChange={event => {
              setUnusedOnly(event.target.checked);
            }}
          />
          Unused only ({unused.length})
        </label>
        <button
          type="button"
          className="vgd-button"
          disabled={unused.length === 0}
          data-testid="configs-delete-unused"
          onClick={() => {
            remove(unused.map(({ id }) => id));
          }}
        >
          Delete unused
        </button>
      </div>
      <div className="vgd-panel-body" data-testid="config-panel">
        {types.map(type => (
          <section key={type} className="vgd-configs">
            <h3>{palette.get(type)?.label ?? type}</h3>
            {shown
              .filter(entry => entry.type === type)
              .map(entry => {
                const count = used(entry.id);
                const name = configLabel(entry, palette.get(type));
                const open = openId === entry.id;
                return (
                  <div key={entry.id} className="vgd-config-row" data-unused={count === 0}>
                    <button
                      type="button"
                      className="vgd-config-name"
                      style={{ '--vgd-node-color': palette.get(type)?.color } as CSSProperties}
                      data-testid={`config-${entry.id}`}
                      onClick={() => {
                        actions.open(entry.id);
                      }}
                    >
                      <span className="vgd-node-icon">
                        <Icon name={palette.get(type)?.icon ?? 'unknown'} size={14} />
                      </span>
                      {name}
                    </button>
                    <button
                      type="button"
                      className="vgd-link"
                      aria-expanded={open}
                      disabled={count === 0}
                      data-testid={`config-users-${entry.id}`}
                      onClick={() => {
                        setOpenId(open ? '' : entry.id);
                      }}
                    >
                      {count === 0
                        ? needed(type)
                          ? 'global'
                          : 'unused'
                        : `${count} ${count === 1 ? 'user' : 'users'}`}
                    </button>
                    <button
                      type="button"
                      className="vgd-tool"
                      title={count > 0 ? 'In use' : `Delete ${name}`}
                      aria-label={`Delete ${name}`}
                      disabled={count > 0}
                      data-testid={`config-delete-${entry.id}`}
                      onClick={() => {
                        remove([entry.id]);
                      }}
                    >
                      <Icon name="trash" size={13} />
                    </button>
                    {open ? (
                      <ul>
                        {users.get(entry.id)?.map(user => (
                          <li key={user.id}>
                            <button
                              type="button"
                              className="vgd-link"
                              onClick={() => {
                                if (isConfig(user, palette)) actions.open(user.id);
                                else actions.reveal(user.id);
                              }}
                            >
                              {nodeLabel(user, palette.get(user.type))}
                            </button>{' '}
                            <small>{user.type}</small>
                          </li>
                        ))}
                      </ul>
                    ) : null}
                  </div>
                );
              })}
          </section>
        ))}
        {shown.length === 0 ? (
          <p className="vgd-quiet">
            {unusedOnly
              ? 'No unused config nodes.'
              : 'No config nodes yet. Config nodes store shared settings, such as brokers and certificates.'}
          </p>
        ) : null}
      </div>
    </>
  );
}
