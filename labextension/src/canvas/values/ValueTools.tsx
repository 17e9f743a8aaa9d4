/** Buttons that copy a value or its path, or pin it. They appear on hover and focus. */

import type { JSX } from 'react';
import { isTruncated, pathText, requestFor, type ValueSource } from '../../model/value.js';
import { useServices } from '../context.js';
import { Icon } from '../icons.js';
import { reasonOf } from '../../model/reason.js';

export function ValueTools(props: {
  readonly value: unknown;
  readonly source: ValueSource | undefined;
  readonly path: readonly (string | number)[];
}): JSX.Element | null {
  const { value, source, path } = props;
  const { host, live, scope } = useServices();
  const copy = async (what: string, text: () => Promise<string>): Promise<void> => {
    try {
      await navigator.clipboard.writeText(await text());
      live.say('info', `Copied ${what}.`);
    } catch (error) {
      const reason = reasonOf(error);
      live.say('error', `Copy failed: ${reason}`);
    }
  };
  const valueText = async (): Promise<string> => {
    if (source && isTruncated(value)) {
      const text = await host.ask(...requestFor('text', source));
      return typeof text === 'string' ? text : JSON.stringify(text);
    }
    return typeof value === 'string' ? value : JSON.stringify(value, null, 2);
  };
  const name = pathText(path);
  return (
    <span className="vgd-value-tools">
      {name ? (
        <button
          type="button"
          title={`Copy path ${name}`}
          aria-label={`Copy path ${name}`}
          data-testid="copy-path"
          onClick={() => void copy(`the path ${name}`, () => Promise.resolve(name))}
        >
          <Icon name="path" size={12} />
        </button>
      ) : null}
      <button
        type="button"
        title="Copy value"
        aria-label={name ? `Copy value of ${name}` : 'Copy value'}
        data-testid="copy-value"
        onClick={() => void copy('the value', valueText)}
      >
        <Icon name="copy" size={12} />
      </button>
      <button
        type="button"
        title="Pin value"
        aria-label={name ? `Pin ${name}` : 'Pin value'}
        data-testid="pin-value"
        onClick={() => {
          live.pin({ value, source, path });
          scope().ui.set({ panel: 'debug' });
        }}
      >
        <Icon name="pin" size={12} />
      </button>
    </span>
  );
}
