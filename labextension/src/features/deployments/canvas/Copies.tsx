/** A bar with the jobs and deployments of a flow, and the comparison with an outdated one. */

import { useState, type JSX } from 'react';
import { useEditor } from '../../../canvas/context.js';
import { afterForms } from '../../../canvas/form/openForms.js';
import { ComparisonSheet } from '../../../canvas/history/ComparisonSheet.js';
import type { Compared } from '../../../canvas/history/diffGraph.js';
import { Icon } from '../../../canvas/icons.js';
import { isObject, textOf, type Json } from '../../../model/entry.js';
import { checkEntries } from '../../../model/parse.js';
import { reasonOf } from '../../../model/reason.js';
import { differences } from '../../../model/revisions/difference.js';
import type { Copy } from '../model/copies.js';
import { deployChecked } from './deployChecks.js';
import { useCopies } from './useCopies.js';

const NO_CALL = 'No schedule() call in this notebook';
const KINDS = { job: 'Job', deployment: 'Deployment' };

const RUNS_FILE = 'Runs this file, which saves itself: your edits change the next run';

export function CopiesBar(): JSX.Element | null {
  const copies = useCopies();
  if (copies.length === 0) return null;
  return (
    <ul className="vgd-copies" aria-label="Jobs and deployments" data-testid="copies">
      {copies.map(copy => (
        <Row key={`${copy.kind} ${copy.id}`} copy={copy} />
      ))}
    </ul>
  );
}

function Row({ copy }: { copy: Copy }): JSX.Element {
  const { host, live, ui } = useEditor();
  const { kind, id, name, about, isCurrent, isStopped, isOrphaned, formerName } = copy;
  const compare = async (): Promise<void> => {
    try {
      const answer = await host.ask('copies.compare', { kind, id });
      const { saved, current } = isObject(answer) ? answer : {};
      const [before, after] = [checkEntries(saved), checkEntries(current)];
      const compared = { before, after, differences: differences(before, after) };
      const render = (dark: boolean) => <Changes copy={copy} compared={compared} dark={dark} />;
      ui.set({ dialog: { kind: 'feature', render }, showing: '' });
    } catch (error) {
      live.say('error', reasonOf(error));
    }
  };
  const show = (reply: Json): void => {
    if (!isObject(reply)) return;
    const [text, label] = [textOf(reply['text']), textOf(reply['confirmation'])];
    const run = (): void => {
      act(label);
    };
    if (label) live.say('warn', text, { label, run });
    else live.say('info', text);
  };
  const act = (action: string): void => {
    const run = (): void => {
      host.ask('copies.act', { kind, id, action }).then(show, (error: unknown) => {
        live.say('error', reasonOf(error));
      });
    };
    if (action !== 'Remove') run();
    else live.say('warn', `Remove the ${kind} “${name}” and its history?`, { label: action, run });
  };
  const actions = host.capabilities.schedule === false ? [] : copy.actions;
  const details = [about, isStopped ? 'stopped' : ''].filter(Boolean).join(', ');
  const outdated = formerName ? `Still runs “${formerName}”` : 'Outdated';
  const status = isCurrent === null ? RUNS_FILE : isCurrent ? 'Up to date' : outdated;
  return (
    <li
      data-testid={`copy-${kind}-${name}`}
      data-current={isCurrent}
      data-renamed={Boolean(formerName)}
    >
      <Icon name={kind === 'job' ? 'clock' : 'deploy'} size={13} />
      <span title={`${KINDS[kind]} ${name} ${details}`}>
        {KINDS[kind]} <b>{name}</b> <small>{details}</small>
      </span>
      <span role="status" title={formerName ? status : undefined}>
        {status}
      </span>
      {isOrphaned ? <mark title={NO_CALL}>{NO_CALL}</mark> : null}
      {isCurrent === false ? (
        <>
          <button
            type="button"
            className="vgd-button"
            data-testid="copy-compare"
            onClick={() => void compare()}
          >
            Show changes
          </button>
          <UpdateButton copy={copy} />
        </>
      ) : null}
      {actions?.map((action, index) => (
        <button
          key={index}
          type="button"
          className="vgd-button"
          onClick={() => {
            act(action);
          }}
        >
          {action}
        </button>
      ))}
    </li>
  );
}

function UpdateButton({ copy, onDone }: { copy: Copy; onDone?: () => void }): JSX.Element | null {
  const { host, live, scope } = useEditor();
  const [isBusy, setBusy] = useState(false);
  const { kind, id, name, isStopped, formerName } = copy;
  const isJob = kind === 'job';
  if (isJob ? host.capabilities.schedule === false : !host.capabilities.deploy) return null;
  const update = async (): Promise<void> => {
    setBusy(true);
    try {
      await host.ask('copies.update', { kind, id });
      if (isJob) live.say('info', `Updated the job “${name}”. Its next run uses this flow.`);
    } catch (error) {
      live.say('error', reasonOf(error));
    }
    setBusy(false);
    onDone?.();
  };
  return (
    <button
      type="button"
      className="vgd-button"
      disabled={isBusy}
      data-testid="copy-update"
      onClick={() => {
        (isJob ? afterForms : deployChecked)(scope(), () => void update());
      }}
    >
      {formerName ? 'Take over' : isStopped ? 'Update and start' : 'Update'}
    </button>
  );
}

function Changes(props: { copy: Copy; compared: Compared; dark: boolean }): JSX.Element {
  const { copy, ...shown } = props;
  const { ui } = useEditor();
  const close = (): void => {
    ui.set({ dialog: null });
  };
  const title = `Changes that the ${copy.kind} “${copy.name}” does not have`;
  return (
    <ComparisonSheet {...shown} name="copy" title={title} onClose={close}>
      <UpdateButton copy={copy} onDone={close} />
    </ComparisonSheet>
  );
}
