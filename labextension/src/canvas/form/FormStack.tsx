/** The stack of open forms: the edited node's form, and nested ones such as config nodes. */

import { useEffect, useMemo, useState, type JSX } from 'react';
import { configLabel } from '../../model/configs.js';
import { newConfig } from '../../model/commands.js';
import { labelOf, type Entry } from '../../model/entry.js';
import { NodeCall } from '../code/NodeCall.js';
import { useEditor, useSnapshot } from '../context.js';
import { Icon } from '../icons.js';
import { NodeForm } from './NodeForm.js';

interface Layer {
  readonly entry: Entry;
  /** The entry is new, and is added to the flow when the form is submitted. */
  readonly fresh: boolean;
  readonly onDone: (id: string) => void;
}

const nothing = (): void => undefined;

export function FormStack({ entry }: { readonly entry: Entry }): JSX.Element {
  const { actions, palette, store } = useEditor();
  const { byId } = useSnapshot(store);
  const [above, setAbove] = useState<readonly Layer[]>([]);
  useEffect(() => {
    setAbove([]);
  }, [entry.id]);
  const layers = useMemo<readonly Layer[]>(
    () => [{ entry, fresh: false, onDone: nothing }, ...above],
    [entry, above]
  );
  const top = layers.length - 1;
  const leave = (): void => {
    if (top > 0) setAbove(above.slice(0, -1));
    else actions.closeForm();
  };
  const nameOf = (item: Entry): string =>
    palette.get(item.type)?.config ? configLabel(item, palette.get(item.type)) : labelOf(item);
  return (
    <>
      <NodeCall id={layers[top]?.entry.id ?? ''} />
      {top > 0 ? (
        <nav className="vgd-form-crumbs" aria-label="Open forms" data-testid="form-crumbs">
          <button type="button" className="vgd-link" data-testid="form-back" onClick={leave}>
            <Icon name="left" size={12} /> {nameOf(layers[top - 1]?.entry ?? entry)}
          </button>
          <span>
            {layers[top]?.fresh
              ? `new ${layers[top].entry.type}`
              : nameOf(layers[top]?.entry ?? entry)}
          </span>
        </nav>
      ) : null}
      {layers.map((layer, index) => (
        <NodeForm
          key={`${index}-${layer.entry.id}`}
          entry={layer.fresh ? layer.entry : (byId.get(layer.entry.id) ?? layer.entry)}
          fresh={layer.fresh}
          hidden={index !== top}
          onTop={index > 0}
          onClose={leave}
          onDone={() => {
            layer.onDone(layer.entry.id);
          }}
          openForm={(type, id, onDone = nothing) => {
            const known = id ? byId.get(id) : undefined;
            const described = palette.get(type);
            const target = known ?? (described ? newConfig(described) : null);
            if (target) setAbove([...above, { entry: target, fresh: !known, onDone }]);
          }}
        />
      ))}
    </>
  );
}
