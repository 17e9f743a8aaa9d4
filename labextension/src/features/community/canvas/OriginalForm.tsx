/**
 * Shows a node's original Node-RED edit dialog in an iframe. The iframe is sandboxed without an
 * origin and cannot load anything, so a package has access to neither the Jupyter session nor the
 * network. Its files come over the host's connection; the other end of the message port is
 * `vgd_kernel/features/community/palette/form_frame.js`.
 */

import { useEffect, useRef, useState, type JSX } from 'react';
import { isObject, textOf, type Entry, type Json, type JsonObject } from '../../../model/entry.js';
import { formInput, savedEntries, type SavedEntry } from '../model/originalForm.js';
import { reasonOf } from '../../../model/reason.js';
import { secretsOwner, secretsSet, withSecrets } from '../../../model/secrets.js';
import type { Scope } from '../../../canvas/commands/command.js';
import { useEditor } from '../../../canvas/context.js';
import { Dialog } from '../../../canvas/dialog/Dialog.js';
import { InstallationState } from './InstallationState.js';
import { useInstallation } from './installationStore.js';
import { useAnswer } from './useAnswer.js';
import type { FormActionProps } from '../../../canvas/slots.js';

const POLICY =
  "default-src 'none'; script-src 'unsafe-inline' 'unsafe-eval' blob:; form-action 'none'; " +
  "style-src 'unsafe-inline' blob:; img-src data: blob:; font-src data:";

const FRAME = `<!doctype html><html lang="en"><meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${POLICY}">
<body spellcheck="false"><div id="red-ui-editor"></div><script>
addEventListener('message', ({ data, ports, source }) => {
  if (source !== parent || window.vgd) return;
  window.vgd = { ...data, port: ports[0] };
  const add = (tag, textContent) =>
    document.head.append(Object.assign(document.createElement(tag), { textContent }));
  add('style', data.page.style);
  data.page.scripts.forEach(text => add('script', text));
  try { vgd.start(); } catch (error) { ports[0].postMessage({ failed: String(error) }); }
});</script>`;

/** Timeout for the form to appear. */
const LIMIT_MS = 45_000;

const NOT_FOUND = { status: 404, type: 'text/plain', body: '' };

/** Node-RED leaves these out of an entry when they are not set. */
const UNSET = Object.fromEntries(
  ['d', 'l', 'icon', 'info', 'inputLabels', 'outputLabels'].map(key => [key, undefined])
);

export interface OriginalFormProps {
  /** Includes the values entered in the generated form. */
  readonly node: Entry;
  /** The form was saved. */
  readonly onSaved: () => void;
  readonly dark: boolean;
}

export function OriginalFormButton(props: FormActionProps): JSX.Element | null {
  const { palette, ui } = useEditor();
  if (!palette.get(props.node.type)?.package) return null;
  return (
    <button
      type="button"
      className="vgd-button vgd-original-button"
      data-testid="form-original"
      onClick={() => {
        ui.set({
          dialog: { kind: 'feature', render: dark => <OriginalForm {...props} dark={dark} /> }
        });
      }}
    >
      Original form…
    </button>
  );
}

function OriginalForm({ node, onSaved, dark }: OriginalFormProps): JSX.Element {
  const { host, ui, store, palette, scope } = useEditor();
  const installer = useInstallation();
  const [input] = useState(() => formInput(node, store.getSnapshot().entries, palette));
  const { value: page, failed } = useAnswer(
    'form',
    { packages: [...input.packages] },
    installer.isRunning
  );
  const [state, setState] = useState({ isReady: false, problem: '' });
  const port = useRef<MessagePort | null>(null);
  const hasPage = page !== null && !page['lacks'];
  useEffect(() => () => port.current?.close(), []);
  useEffect(() => {
    const { host, ui } = scope();
    if (!host.keepKeys || ui.large) return undefined;
    ui.set({ large: true }); // in a cell output, the form would get only a third of its height
    return () => {
      ui.set({ large: false });
    };
  }, [scope]);
  useEffect(() => {
    if (!hasPage || state.isReady) return undefined;
    const timer = setTimeout(setState, LIMIT_MS, { isReady: true, problem: 'it did not start' });
    return () => {
      clearTimeout(timer);
    };
  }, [hasPage, state.isReady]);

  const close = (): void => {
    ui.set({ dialog: null });
  };
  const take = async (data: Readonly<Record<string, unknown>>): Promise<void> => {
    if (isObject(data['request'])) {
      const response = await respond(scope(), node, data['request'] as JsonObject);
      port.current?.postMessage({ id: data['id'], response });
    } else if ('closed' in data) {
      const saved = savedEntries(data['closed'], node, input, palette, store.getSnapshot().byId);
      await save(scope(), saved);
      close();
      if (saved.some(({ id }) => id === node.id)) onSaved();
    } else {
      setState({ isReady: true, problem: textOf(data['failed']) });
    }
  };
  const start = (frame: HTMLIFrameElement): void => {
    if (port.current) return; // a frame that has navigated away gets no new port
    const { port1, port2 } = new MessageChannel();
    port.current = port1;
    port1.addEventListener('message', ({ data }: MessageEvent<unknown>) => {
      take(isObject(data) ? data : {}).catch((error: unknown) => {
        setState({ isReady: true, problem: reasonOf(error) });
      });
    });
    port1.start();
    frame.contentWindow?.postMessage({ ...input, page, edit: node.id, dark }, '*', [port2]);
    frame.focus();
  };
  const problem = failed || state.problem;
  return (
    <Dialog
      title={`Original form of ${node.type}`}
      testId="original-form"
      onClose={close}
      foot={null}
    >
      {problem ? (
        <p className="vgd-finding" role="alert">
          The original form failed to load: {problem.replace(/\.$/, '')}. The generated form has the
          same fields.
        </p>
      ) : null}
      {page?.['lacks'] ? (
        <>
          <p>
            Original forms require the Node-RED editor, which is not installed yet:{' '}
            <code>{textOf(page['lacks'])}</code> (9 MB from npm).
          </p>
          <InstallationState />
          <button
            type="button"
            className="vgd-button vgd-button-primary"
            data-testid="install-editor"
            disabled={installer.isRunning}
            onClick={() => void installer.follow(host, 'add-editor')}
          >
            Install
          </button>
        </>
      ) : problem || state.isReady ? null : (
        <p className="vgd-quiet" role="status">
          Loading form…
        </p>
      )}
      {hasPage && !problem ? (
        <iframe
          className="vgd-original"
          title={`Original form of ${node.type}`}
          sandbox="allow-scripts allow-forms"
          srcDoc={FRAME}
          data-ready={state.isReady}
          onLoad={event => {
            start(event.currentTarget);
          }}
        />
      ) : null}
    </Dialog>
  );
}

/**
 * Serves an editor file, or forwards the request to the package's routes if the flow is running.
 */
async function respond({ host, live }: Scope, node: Entry, request: JsonObject): Promise<Json> {
  const path = textOf(request['path']).split('?')[0] ?? '';
  try {
    if (/^(red|vendor|resources)\//.test(path))
      return await host.ask('packages.form-file', { path });
    if (!live.state().running) return NOT_FOUND;
    return await host.ask('node.do', { node: node.id, name: 'admin', args: request });
  } catch {
    return NOT_FOUND; // forms work without their option lists
  }
}

/** Stores the secrets, then writes the entries. */
async function save({ host, store, actions }: Scope, saved: readonly SavedEntry[]): Promise<void> {
  const { byId } = store.getSnapshot();
  const before = ({ id, type }: SavedEntry): Entry => byId.get(id) ?? { id, type };
  const places = await Promise.all(
    saved.map(each => {
      if (Object.keys(each.secrets).length === 0) return Promise.resolve(null);
      const args = { node: secretsOwner(before(each)), type: each.type, values: each.secrets };
      return host.ask('editor.secrets.set', args);
    })
  );
  for (const [index, each] of saved.entries()) {
    const { id, type, fields, secrets } = each;
    const names = new Set([...secretsSet(before(each)), ...Object.keys(secrets)]);
    const remaining = [...names].filter(name => secrets[name] !== '');
    const vgd = withSecrets(before(each), remaining, places[index]);
    if (byId.has(id)) actions.save(id, { ...UNSET, ...fields, vgd });
    else actions.addConfig({ id, type, ...fields, ...(vgd === undefined ? {} : { vgd }) });
  }
}
