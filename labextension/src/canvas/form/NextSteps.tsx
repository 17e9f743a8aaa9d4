/** The best suggestions for the node after the one whose form is open, each as a button. */

import { useMemo, type JSX } from 'react';
import { useChooserItems } from '../chooserItems.js';
import { Icon } from '../icons.js';
import type { Chooser } from '../ui.js';

/** As many as fit into one line of the form. */
const COUNT = 3;

export function NextSteps(props: {
  readonly node: string;
  readonly type: string;
  readonly disabled: boolean;
  readonly onPick: (type: string) => void;
}): JSX.Element {
  const { node, type, disabled, onPick } = props;
  const slot = useMemo(
    (): Chooser => ({ kind: 'add', at: { x: 0, y: 0 }, from: { node, port: 0 } }),
    [node]
  );
  const items = useChooserItems(slot, '').filter(({ key }) => key !== type);
  return (
    <div className="vgd-next-steps" role="group" aria-label="Suggested next steps">
      Next
      {items.slice(0, COUNT).map(({ key, label }) => (
        <button
          key={key}
          type="button"
          className="vgd-button"
          title={`Apply these settings and add ${label} after this node`}
          data-testid={`next-${key}`}
          disabled={disabled}
          onClick={() => {
            onPick(key);
          }}
        >
          <Icon name="plus" size={12} />
          {label}
        </button>
      ))}
    </div>
  );
}
