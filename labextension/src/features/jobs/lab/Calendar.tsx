/** A month calendar of past and upcoming job runs, with a list for the selected day. */

import { useCallback, useMemo, useState, type JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { Icon } from '../../../canvas/icons.js';
import { useRovingFocus } from '../../../canvas/rovingFocus.js';
import {
  durationOf,
  parseCounts,
  parseRuns,
  zoneOf,
  type UpcomingRun,
  type Counts,
  type JobRun
} from '../model/jobs.js';
import { addDays, boundsOf, dayAt, daysOf, startOf, type Day } from '../model/calendar.js';
import { usePolling } from '../../../lab/sidebar/usePolling.js';
import { useJobs, useJobsStore } from './store.js';
import { durationText, timeText } from '../../../model/time.js';
import { useIsGuest } from '../../../lab/sidebar/store.js';

const WEEK = 7;

/** Marks that fit below the number of a day. */
const MAX_MARKS = 3;

const BROWSER_ZONE = new Intl.DateTimeFormat().resolvedOptions().timeZone;

/** The zone of the schedules, or the browser's if they differ. */
function useZone(): string {
  const zones = new Set(useJobs().jobs.flatMap(job => zoneOf(job.trigger) ?? []));
  return zones.size === 1 ? [...zones].join('') : BROWSER_ZONE;
}

export function Calendar(): JSX.Element {
  const store = useJobsStore();
  const zone = useZone();
  const [month, setMonth] = useState(() => dayAt(Date.now(), zone));
  const [chosen, setChosen] = useState(() => month.toDateString());
  const [counted, setCounted] = useState({ at: '', counts: [] as readonly Counts[] });
  const { jobs } = useJobs();
  const known = jobs.map(({ id, next_run, last_run }) => [
    id,
    next_run,
    last_run?.id,
    last_run?.state
  ]);
  const at = useMemo(
    () =>
      boundsOf(month)
        .map(date => startOf(date, zone))
        .join(','),
    [month, zone]
  );
  const poll = useCallback(async () => {
    const counts = parseCounts(await store.api.request('GET', ['runs', 'days'], undefined, { at }));
    return () => {
      setCounted({ at, counts });
    };
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- what the jobs did is to be seen
  }, [store, at, JSON.stringify(known)]);
  const failure = usePolling(store, poll, false);
  const isLoaded = counted.at === at;
  const days = daysOf(month, isLoaded ? counted.counts : []);
  const day = days.find(({ date }) => date.toDateString() === chosen);
  const turn = (months: number): void => {
    setMonth(new Date(month.getFullYear(), month.getMonth() + months, 1));
  };
  const title = month.toLocaleDateString([], { month: 'long', year: 'numeric' });
  return (
    <section aria-label="Calendar" className="vgd-calendar" data-testid="calendar">
      <header>
        <h2>{title}</h2>
        <button
          type="button"
          className="vgd-side-tool"
          aria-label="Previous month"
          data-testid="month-before"
          onClick={() => {
            turn(-1);
          }}
        >
          <Icon name="left" size={11} />
        </button>
        <button
          type="button"
          aria-label="Next month"
          data-testid="month-after"
          onClick={() => {
            turn(1);
          }}
        >
          <Icon name="right" size={11} />
        </button>
      </header>
      {failure ? <p className="vgd-side-reason">{failure}</p> : null}
      <Month days={days} isLoaded={isLoaded} chosen={chosen} onChoose={setChosen} />
      {isLoaded || failure ? null : <p className="vgd-side-empty">Loading runs…</p>}
      {isLoaded && day ? <DayRuns key={chosen} day={day} /> : null}
      <p className="vgd-side-empty">Calendar times are in {zone}.</p>
    </section>
  );
}

function Month(props: {
  readonly days: readonly Day[];
  readonly isLoaded: boolean;
  readonly chosen: string;
  readonly onChoose: (day: string) => void;
}): JSX.Element {
  const { days, isLoaded, chosen, onChoose } = props;
  const roving = useRovingFocus(WEEK);
  const today = dayAt(Date.now(), useZone()).toDateString();
  return (
    <div className="vgd-month" role="group" aria-label="Days" {...roving}>
      {days.slice(0, WEEK).map(({ date }) => (
        <span key={date.getDay()} aria-hidden="true">
          {date.toLocaleDateString([], { weekday: 'short' })}
        </span>
      ))}
      {days.map(day => {
        const key = day.date.toDateString();
        return (
          <button
            key={key}
            type="button"
            aria-label={dayLabel(day, isLoaded)}
            title={dayLabel(day, isLoaded)}
            aria-pressed={key === chosen}
            aria-current={key === today ? 'date' : undefined}
            data-inside={day.inside}
            data-testid={`day-${day.date.getMonth() + 1}-${day.date.getDate()}`}
            onClick={() => {
              onChoose(key);
            }}
          >
            {day.date.getDate()}
            <span>
              {marksOf(day).map((state, index) => (
                <i key={index} data-state={state} />
              ))}
            </span>
          </button>
        );
      })}
    </div>
  );
}

/** The states to mark on a day, failures first so that they are never hidden. */
function marksOf({ counts }: Day): string[] {
  const rank = (state: string): number => (state === 'failed' ? 0 : state === 'coming' ? 2 : 1);
  return [...counts]
    .toSorted(([one], [other]) => rank(one) - rank(other))
    .flatMap(([state, count]) => Array<string>(Math.min(count, MAX_MARKS)).fill(state))
    .slice(0, MAX_MARKS);
}

function dayLabel({ date, counts }: Day, isLoaded: boolean): string {
  const day = date.toLocaleDateString([], { day: 'numeric', month: 'long' });
  const summaries = [...counts].map(
    ([state, count]) => `${count.toLocaleString()} ${state === 'coming' ? 'upcoming' : state}`
  );
  return isLoaded ? `${day}: ${summaries.join(', ') || 'no runs'}` : day;
}

/** Limit on both the past and the upcoming runs that are listed for a day. */
const MAX_ROWS = 100;

function DayRuns({ day }: { readonly day: Day }): JSX.Element {
  const { jobs } = useJobs();
  const zone = useZone();
  const { rows, failure } = useDay(day, zone);
  const nameOf = (id: string): string => jobs.find(job => job.id === id)?.name ?? 'removed';
  const title = day.date.toLocaleDateString([], {
    weekday: 'long',
    day: 'numeric',
    month: 'long'
  });
  const upcoming = day.counts.get('coming') ?? 0;
  const past = [...day.counts.values()].reduce((sum, count) => sum + count, 0) - upcoming;
  if (failure) return <p className="vgd-side-reason">{failure}</p>;
  if (past + upcoming === 0) return <p className="vgd-side-empty">{title}: no runs.</p>;
  if (!rows) return <></>;
  const { runs, coming } = rows;
  return (
    <ol className="vgd-day" aria-label={title} data-testid="day-runs">
      <More count={past - runs.length} what="earlier" />
      {runs.map(run => (
        <li key={run.id} data-state={run.state}>
          <time>{timeText(run.scheduled * 1000, zone)}</time>
          <i className="vgd-side-dot" />
          <span title={run.error || undefined}>{nameOf(run.job)}</span>
          <ReportButton run={run} of={nameOf(run.job)} />
          <small>{run.state === 'succeeded' ? durationText(durationOf(run)) : run.state}</small>
        </li>
      ))}
      {coming.map(({ job, due }) => (
        <li key={`${job} ${due}`} data-state="coming">
          <time>{timeText(due * 1000, zone)}</time>
          <i className="vgd-side-dot" role="img" aria-label="upcoming" title="upcoming" />
          <span title={nameOf(job)}>{nameOf(job)}</span>
        </li>
      ))}
      <More count={upcoming - coming.length} what="upcoming" />
    </ol>
  );
}

/** Opens the page that a run has written. */
function ReportButton({ run, of }: { readonly run: JobRun; readonly of: string }): JSX.Element {
  const store = useJobsStore();
  const page = run.files.find(path => path.endsWith('.report.html'));
  const isGuest = useIsGuest(); // guests cannot open another space's files
  if (!page || isGuest) return <></>;
  return (
    <button
      type="button"
      className="vgd-side-tool"
      aria-label={`Open report for ${of}`}
      data-testid="day-report"
      onClick={() => {
        store.open(page);
      }}
    >
      Report
    </button>
  );
}

/** The number of the day's runs that are not listed. */
function More({ count, what }: { readonly count: number; readonly what: string }): JSX.Element {
  return count > 0 ? (
    <li className="vgd-day-more" data-testid={`more-${what}`}>
      {count.toLocaleString()} more {what} runs
    </li>
  ) : (
    <></>
  );
}

interface Rows {
  readonly runs: readonly JobRun[];
  readonly coming: readonly UpcomingRun[];
}

function useDay(
  { date, counts }: Day,
  zone: string
): {
  /** Null before the server has answered. */
  readonly rows: Rows | null;
  readonly failure: string;
} {
  const store = useJobsStore();
  const [rows, setRows] = useState<Rows | null>(null);
  const [from, to] = [startOf(date, zone), startOf(addDays(date, 1), zone)];
  const poll = useCallback(async () => {
    const query = { from: String(from), to: String(to) };
    const [ran, due] = await Promise.all([
      store.api.request('GET', ['runs'], undefined, query),
      store.api.request('GET', ['runs', 'coming'], undefined, query)
    ]);
    return () => {
      const next = (due as Rest.Responses['listComingRuns']).coming.toSorted(
        (one, other) => one.due - other.due
      );
      setRows({
        runs: parseRuns(ran).slice(0, MAX_ROWS).toReversed(),
        coming: next.slice(0, MAX_ROWS)
      });
    };
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- a new number means other runs
  }, [store, from, to, JSON.stringify([...counts])]);
  return { rows, failure: usePolling(store, poll, false) };
}
