/** Orders node types by what a port carries, and then by common use. */

import type { Entry, JsonObject } from './entry.js';
import { FlowTypes } from './flowTypes.js';
import { builtinType, type NodeType, type Palette } from './palette.js';
import { senderAt, upstreamOf } from './senders.js';
import { mainPayload } from './tableTypes.js';

type ById = ReadonlyMap<string, Entry>;

const names = (text: string): string[] => text.split(/,\s+/);

/** The types that most flows begin with. */
const STARTS = names('read table, inject, http in, notebook, sql, chat in, load, mqtt in, watch');

/** The usual next steps, best first, by what a port carries. Keys include the payload types. */
const NEXT: Readonly<Record<string, readonly string[]>> = {
  table: names(`filter rows, group rows, plot, report, add column, clean table, unique rows,
    sort rows, select columns, join tables, write table, pivot table, dates and texts, append tables,
    check table, resample, window, sql, pipe, python`),
  chart: names('report, send email, notify, debug'),
  report: names('send email, notify, http response, file'),
  string: names('chat, prompt, classify, structured output, template, json, csv, split, file'),
  object: names('change, switch, template, json, dataframe'),
  array: names('split, dataframe, sort, csv'),
  number: names('switch, range, rbe, plot, anomaly'),
  document: names('chunk, embed, vector store, structured output, classify, chat'),
  passages: names('answer, rerank, prompt, chat'),
  request: names('http response, change, switch, python, function, template, sql, http request'),
  question: names('chat out, chat, agent, retrieve, answer, prompt'),
  'notebook result': names('notebook, job, switch, notify, send email, report, read table'),
  trigger: STARTS.filter(name => name !== 'inject')
};

/** What these types send, which the type of the payload does not tell. */
const CARRIED: Readonly<Record<string, readonly string[]>> = {
  table: names('sql, notebook variable, influxdb in'),
  chart: ['plot'],
  report: ['report'],
  string: ['file in', 'answer'],
  document: names('load, chunk, embed'),
  passages: names('retrieve, rerank'),
  request: ['http in'],
  question: ['chat in'],
  'notebook result': names('notebook, job'),
  trigger: names('inject, watch')
};

/** These stay open until a later node responds, which is the first of their next steps. */
const OPEN = ['request', 'question'];

const GENERAL = names('debug, python, function, change, switch, template, http request');

/** The steps at the top of an empty flow's palette. */
export const USUAL = names(
  'read table, filter rows, group rows, plot, report, inject, python, debug'
);

const COMMON = [...STARTS, ...GENERAL, ...Object.values(NEXT).flat()];

/** Sorts types by their position in a list of names. The others follow in their order. */
function inOrder(types: readonly NodeType[], order: readonly string[]): NodeType[] {
  const position = ({ type }: NodeType): number =>
    order.includes(type) ? order.indexOf(type) : order.length;
  return types.toSorted((one, other) => position(one) - position(other));
}

export function byCommonUse(types: readonly NodeType[]): NodeType[] {
  return inOrder(types, COMMON);
}

/** A step that the data itself calls for, with its fields filled in. */
export interface Suggestion {
  readonly label: string;
  readonly type: string;
  readonly fields?: JsonObject;
}

/** The place of a new node. */
export interface Slot {
  /** The output that it follows. */
  readonly from?: { readonly node: string; readonly port: number } | null | undefined;
  /** The node that it sends to. */
  readonly before?: string | undefined;
  /** The output has sent a table in the last run. */
  readonly sentTable?: boolean;
}

/** Orders types for a slot: those that fit its data, the recently used, then the common ones. */
export function suggested(
  types: readonly NodeType[],
  { from, before = '', sentTable = false }: Slot,
  { byId, palette, recent }: { byId: ById; palette: Palette; recent: readonly string[] }
): NodeType[] {
  const having = (side: 'accepts' | 'gives', kind: string | undefined): string[] =>
    types.flatMap(type => (kind && mainPayload(type, side) === kind ? [type.type] : []));
  if (!from) {
    const senders = having(
      'gives',
      mainPayload(palette.get(byId.get(before)?.type ?? ''), 'accepts')
    );
    return inOrder(types, [...COMMON.filter(n => senders.includes(n)), ...recent, ...COMMON]);
  }
  const { kind, responses } = carriedBy(from, sentTable, byId, palette);
  const fitting = [
    ...responses,
    ...(kind === 'trigger' ? GENERAL.slice(0, 4) : []),
    ...(NEXT[kind ?? ''] ?? []),
    ...having('accepts', kind)
  ];
  return inOrder(types, [...fitting, ...recent, ...GENERAL, ...COMMON]);
}

/** What an output carries, and the types that respond to the requests that are open there. */
export function carriedBy(
  from: NonNullable<Slot['from']>,
  sentTable: boolean,
  byId: ById,
  palette: Palette
): { kind: string | undefined; responses: string[] } {
  const source = senderAt(byId, from.node, from.port);
  const upstream = upstreamOf(source, byId);
  const flowTypes = new FlowTypes(byId, palette);
  const typeOf = (id: string): string => builtinType(palette, byId.get(id)?.type ?? '');
  const kindOf = (id: string): string | undefined =>
    Object.keys(CARRIED).find(kind => CARRIED[kind]?.includes(typeOf(id)));
  const passes = (id: string): boolean => palette.get(typeOf(id))?.ports.keeps ?? true;
  // the nearest node that determines the payload
  const origin = upstream.find(id => kindOf(id) ?? !passes(id)) ?? source;
  const [declared] = flowTypes.typesOf(source, 'payload');
  const kind =
    sentTable || declared === 'table' ? 'table' : (kindOf(source) ?? declared ?? kindOf(origin));
  const responses = upstream.flatMap(id => {
    const open = kindOf(id) ?? '';
    return OPEN.includes(open) ? (NEXT[open]?.slice(0, 1) ?? []) : [];
  });
  return { kind, responses };
}
