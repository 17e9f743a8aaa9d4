/** The details of the map's chosen job or dataset, with links to its neighbors and its run. */

import { useState, type JSX } from 'react';
import { Icon } from '../../../../canvas/icons.js';
import type * as Rest from '../../../../generated/rest.js';
import { Facts } from '../../../../lab/sidebar/Facts.js';
import { RequestError } from '../../../../lab/sidebar/RequestError.js';
import { reasonOf } from '../../../../model/reason.js';
import { dayText } from '../../../../model/time.js';
import type { Job } from '../../model/jobs.js';
import { datasetId, jobId, stateOf, summaryOf, type Graph, type Item } from '../../model/map.js';
import { RunItem } from '../RunItem.js';
import { useJobs, useJobsStore } from '../store.js';
import { useRuns } from '../useRuns.js';

interface Navigation {
  readonly graph: Graph;
  readonly choose: (id: string) => void;
}

/** Page size of a list of links. */
const ROWS = 30;

const itemsOf = ({ items }: Graph, ids: readonly string[]): Item[] =>
  ids.flatMap(id => items.get(id) ?? []);

export function JobDetails(props: Navigation & { readonly job: Rest.MapJob }): JSX.Element {
  const { job, graph, choose } = props;
  const withRole = (role: 'readers' | 'writers'): Item[] =>
    [...graph.items.values()].filter(x => 'dataset' in x && x.dataset[role].includes(job.id));
  return (
    <>
      <Heading item={{ id: '', label: job.name, job }} />
      <TargetButton target={job.target} />
      {job.last_run ? <RunOf title="Last run" job={job.id} run={job.last_run.id} /> : null}
      <ItemLinks title="Follows" items={itemsOf(graph, job.follows.map(jobId))} choose={choose} />
      <ItemLinks title="Reads" items={withRole('readers')} choose={choose} />
      <ItemLinks title="Writes" items={withRole('writers')} choose={choose} />
      {job.sends.length > 0 ? <Facts facts={[['Sends to', job.sends.join(', ')]]} /> : null}
    </>
  );
}

export function DatasetDetails(
  props: Navigation & { readonly dataset: Rest.Dataset; readonly refresh: () => void }
): JSX.Element {
  const { dataset, graph, choose, refresh } = props;
  const { name, label, state, reasons, last_write: write, writers, readers, parts } = dataset;
  const { mayRun } = useJobs();
  const writer = write && graph.items.get(jobId(write.job));
  return (
    <>
      <Heading item={{ id: '', label, dataset }} />
      <p className="vgd-jobmap-name">{name}</p>
      {reasons.map(({ text }) => (
        <p key={text} className="vgd-jobmap-reason" data-testid="map-reason">
          {text}
        </p>
      ))}
      {state === 'stale' && mayRun ? (
        <div className="vgd-side-actions">
          <button type="button" data-testid="dataset-refresh" onClick={refresh}>
            Bring up to date…
          </button>
        </div>
      ) : null}
      {mayRun && reasons.some(({ kind }) => kind === 'doubled' || kind === 'older_rows') ? (
        <ClearButton key={name} name={name} />
      ) : null}
      {write ? <Facts facts={factsOf(write)} /> : null}
      {writer && 'job' in writer ? (
        <>
          <TargetButton target={writer.job.target} />
          <RunOf title="The run that wrote it" job={write.job} run={write.run} />
        </>
      ) : null}
      <ItemLinks title="Consists of" items={itemsOf(graph, parts.map(datasetId))} choose={choose} />
      <ItemLinks title="Written by" items={itemsOf(graph, writers.map(jobId))} choose={choose} />
      <ItemLinks title="Read by" items={itemsOf(graph, readers.map(jobId))} choose={choose} />
    </>
  );
}

function ClearButton({ name }: { readonly name: string }): JSX.Element {
  const store = useJobsStore();
  const [refused, setRefused] = useState('');
  const clear = async (): Promise<void> => {
    try {
      await store.change('POST', ['datasets', 'clear-doubled'], { name });
    } catch (error) {
      setRefused(reasonOf(error));
    }
  };
  return (
    <>
      <div className="vgd-side-actions">
        <button
          type="button"
          title="Confirm that its rows are right. No data is changed."
          data-testid="dataset-clear-doubled"
          onClick={() => void clear()}
        >
          Clear the mark
        </button>
      </div>
      <RequestError refused={refused} />
    </>
  );
}

function factsOf(write: Rest.DatasetAccess): (readonly [string, string])[] {
  const facts = [
    ['Last write', dayText(write.time * 1000)],
    ['Rows', write.rows?.toLocaleString('en-US') ?? ''],
    ['Mode', write.mode],
    ['Job', write.job_name],
    ['Step', write.step]
  ] as const;
  return facts.filter(([, value]) => value);
}

function Heading({ item }: { readonly item: Item }): JSX.Element {
  return (
    <div className="vgd-jobmap-heading" data-state={stateOf(item)}>
      <h3>{item.label}</h3>
      <p>
        <i className="vgd-side-dot" /> {summaryOf(item)}
      </p>
    </div>
  );
}

function TargetButton({ target }: { readonly target: string }): JSX.Element {
  const store = useJobsStore();
  return (
    <button
      type="button"
      className="vgd-jobmap-link"
      data-testid="map-open-target"
      onClick={() => {
        store.open(target);
      }}
    >
      <Icon name={target.endsWith('.ipynb') ? 'notebook' : 'file'} size={13} /> Open {target}
    </button>
  );
}

function RunOf(props: { title: string; job: string; run: string }): JSX.Element | null {
  const job = useJobs().jobs.find(({ id }) => id === props.job);
  if (!job) return null;
  return (
    <section aria-label={props.title}>
      <h2>{props.title}</h2>
      <OpenRun job={job} id={props.run} />
    </section>
  );
}

function OpenRun({ job, id }: { readonly job: Job; readonly id: string }): JSX.Element {
  const { runs, failure } = useRuns(job);
  const run = runs?.find(each => each.id === id);
  if (failure) return <p className="vgd-side-reason">{failure}</p>;
  if (!run) return <p className="vgd-side-empty">{runs ? 'This run has expired.' : 'Loading…'}</p>;
  return (
    <ol className="vgd-runs">
      <RunItem key={id} run={run} job={job} isExpanded />
    </ol>
  );
}

export function ItemLinks(props: {
  readonly title: string;
  readonly items: readonly Item[];
  readonly choose: (id: string) => void;
}): JSX.Element | null {
  const { title, items, choose } = props;
  const [rows, setRows] = useState(ROWS);
  if (items.length === 0) return null;
  return (
    <section aria-label={title}>
      <h2>{title}</h2>
      <ul>
        {items.slice(0, rows).map(item => (
          <li key={item.id} data-state={stateOf(item)}>
            <button
              type="button"
              className="vgd-jobmap-item"
              onClick={() => {
                choose(item.id);
              }}
            >
              <i className="vgd-side-dot" />
              <b>{item.label}</b>
              <span>{('dataset' in item && item.dataset.reasons[0]?.text) || summaryOf(item)}</span>
            </button>
          </li>
        ))}
      </ul>
      {items.length > rows ? (
        <button
          type="button"
          className="vgd-jobmap-link"
          onClick={() => {
            setRows(rows + ROWS);
          }}
        >
          Show more ({items.length - rows} left)
        </button>
      ) : null}
    </section>
  );
}
