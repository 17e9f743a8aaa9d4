/** The dialog that sends a typed payload or a JSON message to a node. */

import { useEffect, useRef, useState, type JSX } from 'react';
import { textOf, type Entry } from '../../model/entry.js';
import { nodeLabel } from '../../model/labels.js';
import { useEditor, useSnapshot } from '../context.js';
import { afterForms } from '../form/openForms.js';
import { Icon } from '../icons.js';
import type { SendTarget } from '../ui.js';
import { lastInput } from '../data/pinOutput.js';
import { KINDS, readMessage, type Kind } from './readMessage.js';

/** The inject payload types that prefill the dialog. Timestamps and expressions do not. */
const OWN_KINDS: Readonly<Record<string, Kind>> = {
  str: 'text',
  num: 'number',
  bool: 'boolean',
  json: 'JSON'
};

const TITLES = { press: 'Inject', this: 'Run only', from: 'Run from' } as const;

export function SendMessage({ target }: { target: SendTarget }): JSX.Element | null {
  const { store } = useEditor();
  const entry = useSnapshot(store).byId.get(target.node);
  return entry ? <Dialog key={target.node + target.part} entry={entry} target={target} /> : null;
}

function Dialog({ entry, target }: { entry: Entry; target: SendTarget }): JSX.Element {
  const { host, ui, palette, store, live } = useEditor();
  const own = OWN_KINDS[textOf(entry['payloadType'])];
  const [kind, setKind] = useState<Kind>(own ?? 'text');
  const [text, setText] = useState(own ? textOf(entry['payload']) : '');
  const touched = useRef(false);
  const field = useRef<HTMLTextAreaElement>(null);
  useEffect(() => {
    field.current?.select();
    if (!host.capabilities.inspect || entry['payloadType'] !== undefined) return;
    void lastInput((question, args) => host.ask(question, args), target.node).then(msg => {
      if (!msg || touched.current) return;
      setKind('message');
      setText(JSON.stringify(msg, null, 2));
    });
  }, [host, target, entry]);
  const read = readMessage(kind, text);
  const close = (): void => {
    ui.set({ sendTarget: null });
  };
  const send = (): void => {
    if (typeof read === 'string') return;
    close();
    if (target.part === 'press') host.send(target.node, read);
    else {
      const { node, part } = target;
      afterForms({ store, live }, () => {
        host.runPart(node, part, read);
        ui.set({ sendTarget: null, dataPanel: 'open' });
      });
    }
  };
  const title = `${TITLES[target.part]} ${nodeLabel(entry, palette.get(entry.type))}`;
  return (
    <div
      className="vgd-give"
      role="dialog"
      aria-label={title}
      data-testid="give-message"
      onKeyDown={event => {
        if (event.key === 'Escape') close();
        else if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) send();
        else return;
        event.preventDefault();
        event.stopPropagation();
      }}
    >
      <div className="vgd-give-head">
        <h3>{title}</h3>
        <button type="button" className="vgd-tool" aria-label="Close" onClick={close}>
          <Icon name="close" size={13} />
        </button>
      </div>
      <div className="vgd-segments" role="radiogroup" aria-label="Message type">
        {KINDS.map(each => (
          <button
            key={each}
            type="button"
            role="radio"
            aria-checked={kind === each}
            data-testid={`give-as-${each}`}
            onClick={() => {
              touched.current = true;
              setKind(each);
            }}
          >
            {each}
          </button>
        ))}
      </div>
      <textarea
        ref={field}
        className="vgd-mono"
        rows={kind === 'JSON' || kind === 'message' ? 7 : 2}
        spellCheck={false}
        aria-label={kind === 'message' ? 'Message' : 'Payload'}
        aria-invalid={typeof read === 'string'}
        placeholder={kind === 'message' ? '{ "payload": 1, "topic": "t" }' : 'payload'}
        data-testid="give-text"
        value={text}
        onChange={event => {
          touched.current = true;
          setText(event.target.value);
        }}
      />
      <div className="vgd-give-foot">
        <span className="vgd-quiet" role="status">
          {typeof read === 'string' ? read : 'Ctrl+Enter to send'}
        </span>
        <button
          type="button"
          className="vgd-button vgd-button-accent"
          disabled={typeof read === 'string'}
          data-testid="give-send"
          onClick={send}
        >
          {target.part === 'press' ? 'Inject' : 'Run'}
        </button>
      </div>
    </div>
  );
}
