/** Types and parsers for a `chat in` node's turns (`features/ai/nodes/_chat_turn.py`). */

import { durationText } from '../../../../model/time.js';
import {
  isObject,
  numberOf,
  objectsOf,
  textOf,
  type Json,
  type JsonObject
} from '../../../../model/entry.js';

/** Sends a request to a `chat in` node. */
export type AskChat = (name: string, args?: JsonObject) => Promise<Json>;

const STATES = ['working', 'waiting', 'done', 'stopped', 'failed'] as const;

export interface ToolCall {
  readonly name: string;
  readonly args: string;
  /** Null while the tool is running. */
  readonly result: string | null;
  readonly isFailed: boolean;
}

export interface Source {
  readonly number: number;
  readonly title: string;
  readonly text: string;
  readonly url: string;
}

/** A question from the flow to the user. */
export interface Question {
  readonly id: string;
  readonly text: string;
  readonly details: string;
  /** Empty for a free-text answer. */
  readonly choices: readonly string[];
  readonly answer: string | null;
}

export interface Usage {
  readonly inputTokens: number;
  readonly outputTokens: number;
  /** In the currency of the model's prices; 0 where it has none. */
  readonly cost: number;
  /** A provider reported no tokens, so they were estimated from the text. */
  readonly isEstimate: boolean;
}

/** One user message and everything that the flow did in response. */
export interface Turn {
  readonly id: string;
  /** Incremented on each change. */
  readonly revision: number;
  readonly state: (typeof STATES)[number];
  readonly text: string;
  readonly hasImage: boolean;
  /** The name of the attached document; empty without one. */
  readonly document: string;
  /** The parts of that document that could not be read. */
  readonly gaps: string;
  readonly answer: string;
  readonly error: string;
  readonly tools: readonly ToolCall[];
  readonly sources: readonly Source[];
  readonly questions: readonly Question[];
  readonly usage: Usage;
  readonly seconds: number;
  /** The response was cut off at the token limit. */
  readonly isTruncated: boolean;
  readonly rating: number;
}

export interface Heading {
  readonly id: string;
  readonly title: string;
  readonly time: number;
  readonly isOfVisitor: boolean;
}

export interface About {
  readonly title: string;
  readonly greeting: string;
  readonly mostCharacters: number;
  /** 0 if images are not accepted. */
  readonly imageBytes: number;
  /** 0 if documents are not accepted. */
  readonly documentBytes: number;
}

/** A document to send, as a data URL. */
export interface Upload {
  readonly document: string;
  readonly filename: string;
}

const fieldsOf = (value: unknown): Record<string, unknown> => (isObject(value) ? value : {});
const textOrNull = (value: unknown): string | null => (typeof value === 'string' ? value : null);

export function parseTurn(value: unknown): Turn {
  const turn = fieldsOf(value);
  const usage = fieldsOf(turn['usage']);
  return {
    id: textOf(turn['id']),
    revision: numberOf(turn['revision']),
    state: STATES.find(state => state === turn['state']) ?? 'failed',
    text: textOf(turn['text']),
    hasImage: turn['has_image'] === true,
    document: textOf(turn['document']),
    gaps: textOf(turn['gaps']),
    answer: textOf(turn['answer']),
    error: textOf(turn['error']),
    tools: objectsOf(turn['tools']).map(call => ({
      name: textOf(call['name']),
      args: textOf(call['args']),
      result: textOrNull(call['result']),
      isFailed: call['failed'] === true
    })),
    sources: objectsOf(turn['sources']).map(source => ({
      number: numberOf(source['number']),
      title: textOf(source['title']),
      text: textOf(source['text']),
      url: textOf(source['url'])
    })),
    questions: objectsOf(turn['questions']).map(question => ({
      id: textOf(question['id']),
      text: textOf(question['text']),
      details: textOf(question['details']),
      choices: Array.isArray(question['choices']) ? question['choices'].map(textOf) : [],
      answer: textOrNull(question['answer'])
    })),
    usage: {
      inputTokens: numberOf(usage['input_tokens']),
      outputTokens: numberOf(usage['output_tokens']),
      cost: numberOf(usage['cost']),
      isEstimate: usage['is_estimate'] === true
    },
    seconds: numberOf(turn['seconds']),
    isTruncated: turn['is_truncated'] === true,
    rating: numberOf(turn['rating'])
  };
}

export function parseHeadings(value: unknown): Heading[] {
  return objectsOf(value).map(heading => ({
    id: textOf(heading['id']),
    title: textOf(heading['title']),
    time: numberOf(heading['time']),
    isOfVisitor: heading['of_visitor'] === true
  }));
}

export function parseAbout(value: unknown): About {
  const about = fieldsOf(value);
  return {
    title: textOf(about['title']),
    greeting: textOf(about['greeting']),
    mostCharacters: numberOf(about['most_characters']),
    imageBytes: numberOf(about['image_bytes']),
    documentBytes: numberOf(about['document_bytes'])
  };
}

export function isOpen(turn: Turn | undefined): boolean {
  return turn?.state === 'working' || turn?.state === 'waiting';
}

/** Formats tokens, cost and duration as one line, omitting unknown values. */
export function costText({ usage, seconds }: Turn): string {
  const tokens = usage.inputTokens + usage.outputTokens;
  const money = usage.cost >= 0.1 ? usage.cost.toFixed(2) : Number(usage.cost.toPrecision(2));
  const about = usage.isEstimate ? 'about ' : '';
  return [
    tokens > 0 ? `${about}${tokens.toLocaleString('en')} tokens` : '',
    usage.cost > 0 ? (usage.cost < 0.00001 ? '< $0.00001' : `${about}$${money}`) : '',
    seconds >= 0.05 ? durationText(seconds) : ''
  ]
    .filter(Boolean)
    .join(' · ');
}
