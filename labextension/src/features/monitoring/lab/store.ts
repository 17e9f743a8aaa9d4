/**
 * The store of the Operations panel: polls metrics, alerts and other features' data for the
 * selected flow and time range. The number of requests does not grow with the flows.
 */

import { createContext, useContext, type ComponentType, type ReactNode } from 'react';
import {
  parseAlerts,
  parseHistory,
  type Alerts,
  type OperationsEvent,
  type History
} from '../model/events.js';
import {
  NO_RECORDING,
  NODE_ERRORS,
  SERIES,
  type Overview,
  type Recording
} from '../model/metrics.js';
import { reasonOf } from '../../../model/reason.js';
import type { Query } from '../../../lab/api.js';
import { SideStore, useSide, type Requests, type PanelState } from '../../../lab/sidebar/store.js';
import type { Change } from '../../../lab/sidebar/useChange.js';
import type * as Rest from '../../../generated/rest.js';

/** Another feature's additions to the panel. Its components read their data from `answers`. */
export interface OperationsExtension {
  /** Polled together with the alerts, with the query parameter `since`. */
  readonly route: string;
  events(answer: unknown): readonly OperationsEvent[];
  /** Rows for the section "Silences and rules". */
  rules(answer: unknown, change: Change): readonly ReactNode[];
  /** Rendered at the end of every entry in the event list. */
  readonly Details: ComponentType<{ readonly event: OperationsEvent }>;
  /** Sections above and below that list. */
  readonly Above: ComponentType;
  readonly Below: ComponentType;
}

export const EXTENSIONS: OperationsExtension[] = [];

/** The selected flow and time range. */
export interface ViewFilter {
  /** Empty: all flows. */
  readonly flow: string;
  /** In seconds. */
  readonly span: number;
  /** Seconds since the epoch; null for live updates. */
  readonly end: number | null;
}

export interface OperationsData {
  readonly view: ViewFilter;
  readonly overview: Overview;
  readonly recording: Recording;
  readonly alerts: Alerts;
  /** The answers for the extensions, by route; undefined where the request has failed. */
  readonly answers: Readonly<Record<string, unknown>>;
  readonly history: History;
  /** The history is reloaded only when this key changes. */
  readonly historyMark: string;
  /** The errors of the requests that failed. */
  readonly missing: readonly string[];
}

type Measured = Pick<OperationsData, 'overview' | 'recording'>;

const DAY = 86_400;
/** The minimum window for availability and the other long-term metrics. */
const HISTORY_DAYS = 30;
const HISTORY_EVERY_MS = 15_000;
const SHORTEST_SPAN = 60;
const LONGEST_SPAN = 400 * DAY;

export class OperationsStore extends SideStore<OperationsData> {
  /** Caches past metrics, which do not change and are slow to read for 500 flows. */
  private past: { readonly view: ViewFilter; readonly levels: Measured } | null = null;

  constructor(api: Requests) {
    const nothing = {
      view: { flow: '', span: 900, end: null },
      overview: { total: {}, flows: [], problems: [] },
      recording: NO_RECORDING,
      alerts: parseAlerts(),
      answers: {},
      history: parseHistory(),
      historyMark: '',
      missing: []
    };
    super(api, nothing, () => this.gather());
  }

  /** Selects another flow or time range. An end time in the future means live. */
  select(change: Partial<ViewFilter>): void {
    const { flow, span, end } = { ...this.getSnapshot().view, ...change };
    const view = {
      flow,
      span: Math.min(Math.max(span, SHORTEST_SPAN), LONGEST_SPAN),
      end: end === null || end >= Date.now() / 1000 ? null : Math.max(end, 1)
    };
    this.update({ view });
    this.refresh();
  }

  /** Sends a GET request that does not count as user activity. */
  peek(path: readonly string[], query: Query = {}): Promise<unknown> {
    return this.api.request('GET', path, undefined, { ...query, no_track_activity: '1' });
  }

  private async gather(): Promise<Partial<OperationsData>> {
    const before = this.getSnapshot();
    const { view } = before;
    const missing: string[] = [];
    const since = (view.end ?? Date.now() / 1000) - view.span;
    const days = Math.max(HISTORY_DAYS, Math.ceil((Date.now() / 1000 - since) / DAY));
    const part = (path: string, query: Query): Promise<unknown> =>
      this.peek([path], query).catch((error: unknown) => {
        missing.push(`Cannot show ${path}: ${reasonOf(error)}`);
      });
    const [levels, alerts, ...answers] = await Promise.all([
      this.levels(view),
      part('alerts', { since: String(since) }),
      ...EXTENSIONS.map(({ route }) => part(route, { since: String(since) }))
    ]);
    // the revisions of a month are many, and seldom change
    const revisions = levels.overview.flows.reduce((sum, it) => sum + (it.revision ?? 0), 0);
    const mark = `${days} ${revisions} ${Math.floor(Date.now() / HISTORY_EVERY_MS)}`;
    const isJudging = before.history.events.some(it => it.end === null);
    const isStale = isJudging || mark !== before.historyMark || before.missing.length > 0;
    const history = isStale
      ? parseHistory((await part('history', { days: String(days) })) as Rest.History | undefined)
      : before.history;
    return {
      ...levels,
      alerts: parseAlerts(alerts as Rest.Responses['listAlerts'] | undefined),
      answers: Object.fromEntries(EXTENSIONS.map(({ route }, index) => [route, answers[index]])),
      history,
      historyMark: mark,
      missing: missing.sort()
    };
  }

  private async levels(view: ViewFilter): Promise<Measured> {
    if (this.past?.view === view) return this.past.levels;
    const { flow, end } = view;
    const name = [...Object.values(SERIES), ...(flow ? [NODE_ERRORS] : [])];
    const [overview, recording] = await Promise.all([
      this.peek(['operations'], end === null ? {} : { at: String(end) }),
      this.peek(['series'], { ...rangeQuery(view), name, flow })
    ]);
    const levels = { overview, recording } as Measured;
    this.past = end === null ? null : { view, levels };
    return levels;
  }
}

/** The time range parameters of a series query. */
export function rangeQuery({ span, end }: Pick<ViewFilter, 'span' | 'end'>): Query {
  return { span: String(span), ...(end === null ? {} : { end: String(end) }) };
}

export const OperationsContext = createContext<OperationsStore | null>(null);

export function useOperationsStore(): OperationsStore {
  const store = useContext(OperationsContext);
  if (!store) throw new Error('useOperationsStore was called outside OperationsView.');
  return store;
}

export function useOperations(): OperationsData & PanelState {
  return useSide(useOperationsStore());
}
