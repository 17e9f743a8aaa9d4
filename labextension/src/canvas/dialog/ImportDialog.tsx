/** The dialog that previews and imports a pasted, dropped or uploaded flow. */

import { useEffect, useMemo, useState, type JSX } from 'react';
import type * as Rest from '../../generated/rest.js';
import { configLabel } from '../../model/configs.js';
import { isPlaced, isTab, labelOf, tabOf, type Entry, type Json } from '../../model/entry.js';
import { nodeLabel } from '../../model/labels.js';
import {
  importEntries,
  previewOf,
  readFlowText,
  secretsOf,
  type Choice,
  type Preview
} from '../../model/importFlow.js';
import { rightwardWriter } from '../../model/turning.js';
import { useEditor, useSnapshot } from '../context.js';
import { useAnswer } from '../watch/requests.js';
import { Dialog } from './Dialog.js';
import { AccessSection } from './AccessSection.js';
import { migrated } from '../../model/version.js';
import { reasonOf } from '../../model/reason.js';
import { withSecrets } from '../../model/secrets.js';
import type { Scope } from '../commands/command.js';

type Read = { readonly entries: readonly Entry[] } | { readonly problem: string };

/** The request for an import's resource access and the `imported` policy's sandbox node. */
const REACH = 'editor.reach';

const CHOICES: readonly (readonly [Choice, string])[] = [
  ['copy', 'import a copy'],
  ['replace', 'replace existing'],
  ['skip', 'skip']
];

export function ImportDialog({ initial }: { readonly initial: string }): JSX.Element {
  const { ui, store, palette, scope, host, live } = useEditor();
  const { byId } = useSnapshot(store);
  const [text, setText] = useState(initial);
  const [read, setRead] = useState<Read>({ problem: '' });
  const [target, setTarget] = useState<'new' | 'this'>(ui.tab ? 'this' : 'new');
  const [choices, setChoices] = useState<ReadonlyMap<string, Choice>>(new Map());
  useEffect(() => {
    let cancelled = false;
    readFlowText(text)
      .then(entries => migrated(entries, palette, host))
      .then(
        entries => {
          if (!cancelled) setRead({ entries });
        },
        (error: unknown) => {
          const reason = reasonOf(error);
          if (!cancelled) setRead({ problem: text.trim() ? reason : '' });
        }
      );
    return () => {
      cancelled = true;
    };
  }, [text, palette, host]);
  const preview = useMemo(
    () => ('entries' in read ? previewOf(read.entries, byId, palette) : null),
    [read, byId, palette]
  );
  const close = (): void => {
    ui.set({ dialog: null });
  };
  const [sandbox, setSandbox] = useState<boolean>();
  const [isBusy, setBusy] = useState(false);
  const draft = {
    flow: preview?.entries.map(withoutCredentials) ?? [],
    ...(sandbox ? { sandbox } : {})
  };
  const reach = useAnswer(preview ? REACH : '', draft, 0);
  // nothing is imported unless the policy is known
  const importFlow = async (entries: readonly Entry[]): Promise<void> => {
    const answer = (await host.ask(REACH, draft)) as Rest.Reach | null;
    const added = answer?.sandbox_node ? [answer.sandbox_node as Entry] : [];
    const whole = previewOf([...entries, ...added], store.getSnapshot().byId, palette);
    applyImport(scope(), whole, target === 'new' ? '' : ui.tab, choices);
    close();
  };
  return (
    <Dialog
      title="Import flow"
      testId="import"
      onClose={close}
      foot={
        <>
          <button type="button" className="vgd-button" onClick={close}>
            Cancel
          </button>
          <button
            type="button"
            className="vgd-button vgd-button-primary"
            data-testid="import-done"
            disabled={!preview || isBusy}
            onClick={() => {
              if (!('entries' in read)) return;
              setBusy(true);
              importFlow(read.entries).catch((error: unknown) => {
                setBusy(false);
                live.say('error', `Import failed: ${reasonOf(error)}`);
              });
            }}
          >
            Import
          </button>
        </>
      }
    >
      <div
        className="vgd-drop"
        onDragOver={event => {
          event.preventDefault();
        }}
        onDrop={event => {
          event.preventDefault();
          event.stopPropagation();
          const [file] = event.dataTransfer.files;
          if (file) void file.text().then(setText);
        }}
      >
        <label htmlFor="vgd-import-text">
          Paste Node-RED JSON or a snippet, drop a file here, or{' '}
          <span className="vgd-file">
            choose a file
            <input
              type="file"
              accept=".json,.txt,application/json,text/plain"
              aria-label="Choose a file"
              data-testid="import-file"
              onChange={event => {
                const [file] = event.target.files ?? [];
                if (file) void file.text().then(setText);
              }}
            />
          </span>
        </label>
        <textarea
          id="vgd-import-text"
          className="vgd-mono"
          data-autofocus
          rows={7}
          spellCheck={false}
          placeholder='[{"id": "…", "type": "inject", …}]'
          data-testid="import-text"
          value={text}
          onChange={event => {
            setText(event.target.value);
          }}
        />
      </div>
      {'problem' in read && read.problem ? (
        <p className="vgd-finding" role="alert" data-testid="import-problem">
          {read.problem}
        </p>
      ) : null}
      {preview ? (
        <>
          <Summary preview={preview} />
          <AccessSection
            reach={reach.value as Rest.Reach | null}
            problem={reach.reason}
            chosen={sandbox}
            title="Run in a sandbox (applies to the whole flow)"
            onSwitch={setSandbox}
          />
          {preview.tabs === 0 ? (
            <fieldset className="vgd-radios">
              <legend>Import to</legend>
              {(['this', 'new'] as const).map(value => (
                <label key={value}>
                  <input
                    type="radio"
                    name="vgd-import-target"
                    checked={target === value}
                    disabled={value === 'this' && !ui.tab}
                    data-testid={`import-${value}`}
                    onChange={() => {
                      setTarget(value);
                    }}
                  />
                  {value === 'this' ? 'current tab' : 'new tab'}
                </label>
              ))}
            </fieldset>
          ) : null}
          <Clashes
            preview={preview}
            choices={choices}
            onChoose={(ids, choice) => {
              setChoices(old => new Map([...old, ...ids.map(id => [id, choice] as const)]));
            }}
          />
        </>
      ) : null}
    </Dialog>
  );
}

function Summary({ preview }: { readonly preview: Preview }): JSX.Element {
  const parts = [
    [preview.tabs, 'tab', 'tabs'],
    [preview.nodes, 'node', 'nodes'],
    [preview.configs, 'config node', 'config nodes'],
    [preview.subflows, 'subflow', 'subflows']
  ] as const;
  const text = parts
    .filter(([count]) => count > 0)
    .map(([count, one, many]) => `${count} ${count === 1 ? one : many}`)
    .join(', ');
  return (
    <div className="vgd-import-summary" data-testid="import-summary">
      <strong>{text || `${preview.entries.length} entries`}</strong>
      {preview.unknown.size > 0 ? (
        <p>
          Not installed (imported unchanged):{' '}
          {[...preview.unknown].map(([type, name]) => (
            <span key={type} className="vgd-import-type">
              {type}
              {name ? <small> from {name}</small> : null}
            </span>
          ))}
        </p>
      ) : null}
      {preview.secrets.length > 0 ? (
        <p>
          Nodes with secrets: {preview.secrets.length}. Secrets are stored by the kernel or server,
          not in the flow.
        </p>
      ) : null}
    </div>
  );
}

function Clashes(props: {
  readonly preview: Preview;
  readonly choices: ReadonlyMap<string, Choice>;
  readonly onChoose: (ids: readonly string[], choice: Choice) => void;
}): JSX.Element | null {
  const { preview, choices, onChoose } = props;
  const { palette } = useEditor();
  const { clashes } = preview;
  if (clashes.length === 0) return null;
  return (
    <section className="vgd-clashes" aria-label="Already in the flow" data-testid="import-clashes">
      <header>
        <strong>{clashes.length} already in the flow</strong>
        {CHOICES.map(([choice, label]) => (
          <button
            key={choice}
            type="button"
            className="vgd-link"
            data-testid={`import-all-${choice}`}
            onClick={() => {
              onChoose(
                clashes.map(({ entry }) => entry.id),
                choice
              );
            }}
          >
            all: {label}
          </button>
        ))}
      </header>
      <ul>
        {clashes.map(({ entry, old, kind }) => {
          const type = palette.get(entry.type);
          const name = type?.config ? configLabel(entry, type) : nodeLabel(entry, type);
          return (
            <li key={entry.id}>
              <span>
                {name} <small>{entry.type}</small>
                <small>
                  {kind === 'same'
                    ? ' is identical to an existing one'
                    : ` conflicts with “${labelOf(old)}”`}
                </small>
              </span>
              <select
                aria-label={`Action for ${name}`}
                data-testid={`import-choice-${entry.id}`}
                value={choices.get(entry.id) ?? (kind === 'same' ? 'skip' : 'copy')}
                onChange={event => {
                  onChoose([entry.id], event.target.value as Choice);
                }}
              >
                {CHOICES.map(([choice, label]) => (
                  <option key={choice} value={choice}>
                    {choice === 'skip' && kind === 'same' ? 'use existing' : label}
                  </option>
                ))}
              </select>
            </li>
          );
        })}
      </ul>
    </section>
  );
}

function withoutCredentials(entry: Entry): Entry {
  return Object.fromEntries(
    Object.entries(entry).filter(([key]) => key !== 'credentials')
  ) as Entry;
}

// Applies an import as one undo step, and sends its secrets to the kernel or server.

function applyImport(
  scope: Scope,
  preview: Preview,
  tab: string,
  choices: ReadonlyMap<string, Choice>
): void {
  const { store, ui, graph, live } = scope;
  const secrets = new Map(preview.secrets.map(entry => [entry.id, secretsOf(entry)]));
  const bare: Preview = {
    ...preview,
    entries: preview.entries.map(withoutCredentials)
  };
  // a clash names its entry as it was read
  const clashes = preview.clashes.map(clash => ({
    ...clash,
    entry: bare.entries.find(({ id }) => id === clash.entry.id) ?? clash.entry
  }));
  let ids: string[] = [];
  store.change(writer => {
    ids = importEntries(rightwardWriter(writer), { ...bare, clashes }, tab, choices);
  }, 'import');
  const { byId } = store.getSnapshot();
  const added = ids.flatMap(id => byId.get(id) ?? []);
  const shown = added.find(isTab)?.id ?? tabOf(added.find(isPlaced) ?? { id: '', type: '' });
  if (shown) ui.set({ tab: shown });
  graph.select(added.filter(isPlaced).map(({ id }) => id));
  const skipped = preview.entries.length - ids.length;
  live.say('info', `${ids.length} imported${skipped ? `, ${skipped} skipped` : ''}.`);
  const imported = preview.entries.filter(entry => choices.get(entry.id) !== 'skip');
  for (const entry of imported) {
    const values = secrets.get(entry.id) ?? [];
    const nodeId = ids[imported.indexOf(entry)];
    if (values.length > 0 && nodeId !== undefined)
      void saveSecrets(scope, nodeId, entry.type, values);
  }
}

async function saveSecrets(
  { store, host, live }: Scope,
  node: string,
  type: string,
  secrets: readonly (readonly [string, string])[]
): Promise<void> {
  let place: Json;
  try {
    place = await host.ask('editor.secrets.set', {
      node,
      type,
      values: Object.fromEntries(secrets)
    });
  } catch (error) {
    const reason = reasonOf(error);
    live.say(
      'error',
      `The secrets of ${type} were not saved. Enter them in the node settings. ${reason}`
    );
    return;
  }
  store.change(writer => {
    const entry = writer.get(node);
    if (!entry) return;
    const names = secrets.map(([name]) => name);
    writer.update(node, { vgd: withSecrets(entry, names, place) });
  }, 'import');
}
