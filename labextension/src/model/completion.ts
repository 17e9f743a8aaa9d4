/** Code completion for message fields seen at run time and for the node API. */

import { isObject } from './entry.js';

export interface Completion {
  readonly label: string;
  /** The text to insert, if it differs from the label. */
  readonly text?: string;
  /** Shown after the label: the type of a field or the arguments of a function. */
  readonly detail?: string;
  /** A sentence about it. */
  readonly info?: string;
  readonly kind: 'property' | 'function' | 'variable' | 'text';
}

/** Suggestions at the cursor. `from` is the start of the word to replace. */
export interface Completions {
  readonly from: number;
  readonly items: readonly Completion[];
}

type Api = Readonly<Record<string, readonly Completion[]>>;

const method = (label: string, detail: string, info: string): Completion => ({
  label,
  detail,
  info,
  kind: 'function'
});
const variable = (label: string, info: string): Completion => ({ label, info, kind: 'variable' });

const STORE = [
  method('get', '(key, store?)', 'Reads a value from the context.'),
  method('set', '(key, value, store?)', 'Writes a value to the context.'),
  method('keys', '(store?)', 'Returns all context keys.')
];

const NODE = [
  method('send', '(msg)', 'Sends a message, or an array with one item per output.'),
  method('error', '(text, msg?)', 'Reports an error. Pass the message to trigger catch nodes.'),
  method('warn', '(text)', 'Writes a warning to the debug panel.'),
  method('log', '(text)', 'Writes to the log.'),
  method('status', '({fill, shape, text})', 'Shows a status under the node.'),
  method('done', '(msg)', 'Marks the message as handled.'),
  method('on', '("close", function)', 'Registers a function to call when the node stops.'),
  variable('id', 'The ID of this node.'),
  variable('name', 'The name of this node.')
];

const GLOBALS = {
  msg: variable('msg', 'The incoming message.'),
  node: variable('node', 'This node: send, status, error, …'),
  context: variable('context', 'Node context.'),
  flow: variable('flow', 'Flow context, shared by all nodes in the tab.'),
  env: variable('env', 'Environment variables.')
};

const APIS: Readonly<Record<string, Api>> = {
  javascript: {
    '': [
      ...Object.values(GLOBALS),
      variable('global', 'Global context, shared by all nodes.'),
      variable('RED', 'RED.util: clone and compare messages, and access properties by path.'),
      variable('Buffer', 'Binary data, as in Node.js.')
    ],
    node: NODE,
    context: [
      ...STORE,
      variable('flow', 'Flow context, shared by all nodes in the tab.'),
      variable('global', 'Global context, shared by all nodes.')
    ],
    flow: STORE,
    global: STORE,
    env: [method('get', '(name)', 'Returns an environment variable of the node, group, or tab.')],
    RED: [variable('util', 'Node-RED utilities.')],
    'RED.util': [
      method('cloneMessage', '(msg)', 'Returns a deep copy of a message.'),
      method('compareObjects', '(a, b)', 'Returns whether two values are equal.'),
      method('generateId', '()', 'Generates a new ID.'),
      method('getMessageProperty', '(msg, path)', 'Returns the value at a path.'),
      method('setMessageProperty', '(msg, path, value, create?)', 'Sets the value at a path.')
    ]
  },
  python: {
    '': [
      ...Object.values(GLOBALS),
      variable('global_', 'Global context, shared by all nodes.'),
      variable('state', 'A dict that persists across node restarts.')
    ],
    node: [
      ...NODE,
      method('now', '()', 'The current time on the flow’s clock, in seconds.'),
      method('after', '(seconds, function)', 'Calls a function after a delay.'),
      method('every', '(seconds, function)', 'Calls a function repeatedly.'),
      method('display', '(value)', 'Shows a chart or table next to the node.')
    ],
    context: [...STORE, method('delete', '(key)', 'Deletes a value.')],
    flow: [...STORE, method('delete', '(key)', 'Deletes a value.')],
    global_: [...STORE, method('delete', '(key)', 'Deletes a value.')],
    env: [method('get', '(name, default?)', 'Returns an environment variable.')]
  }
};

/** Fields that every message of Node-RED has or may have. */
const USUAL: Readonly<Record<string, unknown>> = { payload: null, topic: '', _msgid: '' };

/** The text before the cursor ends with a path: `msg.payload.na`, `msg["payload"]["na`. */
const PATH =
  /(?<![\w$.\])])([A-Za-z_$][\w$]*)((?:\.[A-Za-z_$][\w$]*|\[(?:"[^"\\]*"|'[^'\\]*'|\d+)\])*)(\.|\[["'])([\w$]*)$/;
const WORD = /(?<![\w$.\])"'])([A-Za-z_$][\w$]*)$/;
const STEP = /\.([A-Za-z_$][\w$]*)|\[(?:"([^"]*)"|'([^']*)'|(\d+))\]/g;

/**
 * Returns the completions for the text before the cursor.
 *
 * @param samples Messages seen at the node, most relevant first.
 */
export function completionsAt(
  before: string,
  language: string,
  samples: readonly unknown[]
): Completions | null {
  if (language === 'mustache' || language === 'handlebars') return inTemplate(before, samples);
  const api = APIS[language === 'typescript' ? 'javascript' : language];
  if (!api) return null;
  const path = PATH.exec(before);
  if (!path) {
    const [word = ''] = WORD.exec(before) ?? [];
    return word.length > 0 ? { from: before.length - word.length, items: api[''] ?? [] } : null;
  }
  const [, root = '', steps = '', opening = '.', typed = ''] = path;
  const from = before.length - typed.length;
  if (root === 'msg') return { from, items: fieldsAt(samples, stepsOf(steps)) };
  return opening === '.' ? { from, items: api[root + steps] ?? [] } : null;
}

function inTemplate(before: string, samples: readonly unknown[]): Completions | null {
  const match = /\{\{\{?[#^/&]?\s*((?:[\w$]+\.)*)([\w$]*)$/.exec(before);
  if (!match) return null;
  const [, path = '', typed = ''] = match;
  const steps = path.split('.').filter(Boolean);
  return { from: before.length - typed.length, items: fieldsAt(samples, steps) };
}

function stepsOf(path: string): string[] {
  return [...path.matchAll(STEP)].map(([, name, double, single, index]) => {
    return name ?? double ?? single ?? index ?? '';
  });
}

/** The fields at a path in any sample. The first sample with a field determines its type. */
export function fieldsAt(samples: readonly unknown[], steps: readonly string[]): Completion[] {
  const fields = new Map<string, Completion>();
  for (const sample of [...samples, USUAL]) {
    const value = steps.reduce<unknown>(
      (parent, step) =>
        isObject(parent) || Array.isArray(parent)
          ? (parent as Record<string, unknown>)[step]
          : undefined,
      sample
    );
    for (const [label, item] of Object.entries(isObject(value) ? value : {})) {
      if (!fields.has(label))
        fields.set(label, { label, detail: detailOf(item), kind: 'property' });
    }
  }
  return [...fields.values()].sort(
    (one, other) => Number(one.label.startsWith('_')) - Number(other.label.startsWith('_'))
  );
}

function detailOf(value: unknown): string {
  if (value === null || value === undefined) return '';
  if (Array.isArray(value)) return `array[${value.length}]`;
  if (isObject(value)) return 'object';
  const text = JSON.stringify(value);
  return text.length > 24 ? `${text.slice(0, 23)}…` : text;
}
