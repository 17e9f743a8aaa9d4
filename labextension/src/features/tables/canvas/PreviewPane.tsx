/** The preview of a table node's output while its form is open, updated on each edit. */

import { useMemo, useState, type JSX } from 'react';
import { NO_PREVIEW, sizeText } from '../model/tables.js';
import { EditorContext, ServicesContext, useEditor } from '../../../canvas/context.js';
import { Grid, type Query } from '../../../canvas/data/Grid.js';
import { KEPT_EVENTS } from '../../../canvas/data/keptEvents.js';
import { useWarnings } from '../../../canvas/data/Warnings.js';
import { Figure } from '../../../canvas/Figure.js';
import type { Host } from '../../../canvas/host.js';
import { Icon } from '../../../canvas/icons.js';
import { Remedies } from './RemedyPane.js';
import type { PreviewState } from './usePreview.js';
import { useTrial, type Trial } from './useTrial.js';

export function PreviewPane(props: PreviewState): JSX.Element {
  const { node, preview, isStale, trialDraft, reload } = props;
  const { host, ui } = useEditor();
  const [isFolded, setFolded] = useState(false);
  const isInForm = ui.tablePanel === null;
  const isOpen = !isFolded || !isInForm;
  const { problem, figures, isCut, decision } = preview;
  const trial = useTrial(trialDraft);
  const result = trial.result ?? preview.result;
  const { remedies = [], rows = 0, column = '', input = '' } = problem?.refusal ?? {};
  const refusal = { remedies: [...preview.readings, ...remedies], rows, column, input };
  const table = problem?.ref ?? result?.ref;
  const warnings = useWarnings(isInForm ? [] : preview.notes, { noun: 'note' });
  const notes = (
    <div className="vgd-rows-notes" data-testid="table-notes">
      {problem ? (
        <p className="vgd-finding" role="alert" title={problem.text}>
          {problem.text}
        </p>
      ) : null}
      {isInForm ? preview.notes.map(note => <p key={note}>{note}</p>) : warnings.button}
      {decision && host.readOnly === undefined ? (
        <small title={decision.text} data-testid="table-decision">
          {decision.text}
        </small>
      ) : null}
    </div>
  );
  return (
    <section
      className="vgd-rows"
      aria-label="Preview"
      aria-busy={isStale}
      data-open={isOpen}
      data-wrong={problem !== null && !problem.ref}
      data-testid="table-preview"
      {...KEPT_EVENTS}
    >
      <header>
        {isInForm ? (
          <button
            type="button"
            className="vgd-link"
            aria-expanded={isOpen}
            onClick={() => {
              setFolded(isOpen);
            }}
          >
            <Icon name={isOpen ? 'down' : 'right'} size={10} /> Preview
          </button>
        ) : (
          <strong>Preview</strong>
        )}
        <span role="status" data-testid="table-size">
          {problem ? problem.ref && 'Bad rows' : sizeText(preview)}
          {isCut ? ' (first rows only)' : ''}
        </span>
        {isInForm ? null : notes}
        <button
          type="button"
          className="vgd-tool"
          title="Reload data"
          aria-label="Reload data"
          onClick={() => {
            reload();
          }}
        >
          <Icon name="refresh" size={13} />
        </button>
      </header>
      {isOpen ? (
        <>
          {isInForm ? notes : null}
          {refusal.remedies.length > 0 ? <Remedies id={node} {...{ refusal, isStale }} /> : null}
          {warnings.list}
          {trialDraft && result && !problem ? <TrialBar {...trial} /> : null}
          <div className="vgd-rows-body" tabIndex={0} role="group" aria-label="Result">
            <Placeholder {...props} />
            {figures.map((figure, index) => (
              <Figure key={index} figure={figure} />
            ))}
            {table ? <PreviewGrid {...props} table={table} /> : null}
          </div>
        </>
      ) : null}
    </section>
  );
}

function TrialBar({ estimate, error, isRunning, start }: Trial): JSX.Element {
  const outcome = error ?? estimate ?? 'The model is asked only in a trial or a run.';
  return (
    <div className="vgd-rows-trial">
      <button
        type="button"
        className="vgd-button"
        data-testid="table-try"
        disabled={isRunning}
        onClick={() => void start()}
      >
        Try on 5 rows
      </button>
      <span role="status" className={error && 'vgd-finding'} data-testid="table-estimate">
        {isRunning ? 'Asking the model…' : outcome}
      </span>
    </div>
  );
}

/** Explains why there is no preview, with a button that loads one. */
function Placeholder(props: PreviewState): JSX.Element | null {
  const { preview, runTo, isRunPaid, trialDraft, reload } = props;
  const { host } = useEditor();
  const { needs, address } = preview;
  const runLabel = trialDraft ? 'Run the steps before' : 'Run up to here';
  if (preview === NO_PREVIEW) return <p className="vgd-rows-lack">Loading data…</p>;
  if (needs === '') return null;
  if (needs === 'wire') {
    return (
      <p className="vgd-rows-lack">Connect a node that outputs a table, such as “read table”.</p>
    );
  }
  return (
    <p className="vgd-rows-lack">
      {needs === 'run'
        ? 'An upstream node must run once to produce this table.'
        : `The table comes from ${address}`}
      {isRunPaid ? ' That run asks a model about the whole table, which can cost money.' : null}
      <button
        type="button"
        className="vgd-button"
        data-testid={`table-${needs}`}
        onClick={() => {
          if (needs === 'run') host.runPart(runTo, 'to', {});
          else reload(address);
        }}
      >
        {needs === 'run' ? runLabel : 'Load data'}
      </button>
    </p>
  );
}

/** The grid of results, whose requests go to the tables of the form instead of those of a run. */
function PreviewGrid(props: PreviewState & { readonly table: string }): JSX.Element {
  const { node, table, preview } = props;
  const [query, setQuery] = useState<Query>({ search: '', sort: null });
  const badColumn = preview.problem?.refusal?.column;
  const editor = useEditor();
  const host = useMemo(() => {
    const ask: Host['ask'] = (question, args = {}) =>
      editor.host.ask('table.data', { question, args });
    return Object.assign(Object.create(editor.host) as Host, { ask });
  }, [editor.host]);
  const redirected = useMemo(() => ({ ...editor, host }), [editor, host]);
  return (
    <ServicesContext.Provider value={redirected}>
      <EditorContext.Provider value={redirected}>
        <div className="vgd-data-pane">
          <Grid
            {...{ node, table, query }}
            origin={preview.sendsTable ? { node, port: 0 } : undefined}
            stepsHint={`${preview.problem ? 'Complete' : 'Close'} the form to add a step`}
            onQuery={setQuery}
            markedColumns={badColumn ? [badColumn] : preview.usedColumns}
          />
        </div>
      </EditorContext.Provider>
    </ServicesContext.Provider>
  );
}
