/** The bar above watched pandas code, which lists all of its findings. */

import { useState, type JSX } from 'react';
import { useEditor, useServices, useSnapshot } from '../../../../canvas/context.js';
import { Icon } from '../../../../canvas/icons.js';
import { textOf, type Entry } from '../../../../model/entry.js';
import { counted } from '../../../../model/nodeData.js';
import { findingsOf, isWatchedStep, watchedTab, type Finding } from '../../model/watched.js';
import { showRows } from './StepMarks.js';

export function FindingsBar({ isWatching }: { readonly isWatching: boolean }): JSX.Element {
  const { scope, store } = useServices();
  const { entries } = useSnapshot(store);
  const steps = entries.filter(isWatchedStep);
  const fault = textOf(watchedTab(entries)?.['fault']);
  const [isOpen, setIsOpen] = useState(true);
  const count = steps.flatMap(findingsOf).length;
  const uncheckedCount = steps.filter(step => step['isChecked'] === false).length;
  const stale = steps.filter(step => step['isStale'] === true);
  const [firstStale] = stale;
  const none = uncheckedCount > 0 ? 'Not fully checked' : 'No findings';
  const state = [
    counted(steps.length, 'step'),
    uncheckedCount > 0 ? `${uncheckedCount} not checked` : '',
    isWatching ? 'watching' : ''
  ];
  return (
    <section className="vgd-findings" aria-label="Findings" data-testid="findings">
      <header>
        <button
          type="button"
          aria-expanded={isOpen && count > 0}
          disabled={count === 0}
          data-testid="findings-toggle"
          onClick={() => {
            setIsOpen(!isOpen);
          }}
        >
          {count > 0 ? <Icon name={isOpen ? 'down' : 'right'} size={12} /> : null}
          {count > 0 ? counted(count, 'finding') : none}
        </button>
        {firstStale ? (
          <button
            type="button"
            title="Show the first step whose cell must run again"
            data-stale=""
            data-testid="watched-stale"
            onClick={() => {
              scope().actions.reveal(firstStale.id);
            }}
          >
            {counted(stale.length, 'stale step')}
          </button>
        ) : null}
        <span className="vgd-quiet" role="status" data-testid="watched-state">
          {state.filter(Boolean).join(' · ')}
        </span>
      </header>
      {fault ? (
        <p className="vgd-data-note" role="alert" data-error="">
          The recording is incomplete: {fault}
        </p>
      ) : null}
      {isOpen && count > 0 ? (
        <ul>
          {steps.flatMap(step =>
            findingsOf(step).map(finding => (
              <Item key={`${step.id} ${finding.index}`} step={step} finding={finding} />
            ))
          )}
        </ul>
      ) : null}
    </section>
  );
}

function Item({ step, finding }: { step: Entry; finding: Finding }): JSX.Element {
  const { scope, ui } = useEditor();
  const isShown = ui.rows?.node === step.id && ui.rows.view['index'] === finding.index;
  const place = [textOf(step['place']), step['isStale'] === true ? 'stale' : ''];
  return (
    <li>
      <button
        type="button"
        aria-current={isShown}
        title={textOf(step['code'])}
        data-testid="finding"
        onClick={() => {
          showRows(scope(), finding);
        }}
      >
        <span>{finding.text}</span>
        <small>
          {place.filter(Boolean).join(' · ')} <code>{textOf(step['name'])}</code>
        </small>
      </button>
    </li>
  );
}
