/** An input for a value and its type (`msg.`, number, JSONata…), like Node-RED's TypedInput. */

import { useId, useState, type JSX } from 'react';
import { fieldsAt } from '../../model/completion.js';
import { typedText, type Json } from '../../model/entry.js';
import { isStored, splitStore, storesIn, withStore } from '../../model/contextStores.js';
import { useEditor } from '../context.js';
import { Icon } from '../icons.js';
import { CodeInput } from './CodeInput.js';
import { useForm } from './form.js';
import type { InputProps } from './inputs.js';
import { messagesSeen } from './sampleMessages.js';

const LABELS: Readonly<Record<string, string>> = {
  msg: 'msg.',
  flow: 'flow.',
  global: 'global.',
  str: 'text',
  num: 'number',
  bool: 'boolean',
  json: 'JSON',
  bin: 'buffer',
  date: 'timestamp',
  jsonata: 'expression',
  env: 'env',
  re: 'regex',
  full: 'complete message',
  other: 'text',
  elem: 'item',
  len: 'length',
  cred: 'secret',
  jsonata_or_empty: 'expression'
};

const PLACEHOLDERS: Readonly<Record<string, string>> = {
  msg: 'payload',
  json: '{"key": "value"}',
  bin: '[1, 2, 3]',
  jsonata: '$sum(payload.price)',
  env: 'NAME',
  re: '^a.*z$'
};

/** Types that need no value. */
const WITHOUT_VALUE = new Set([
  'prev', 'jsonata_empty', 'full', 'nul', 'pay', 'payl', 'auto', 'counter', 'elem',
  // the types of "is of type", which are their own value
  'string', 'number', 'boolean', 'array', 'buffer', 'object', 'undefined', 'null'
]); // prettier-ignore

/** Types that a code editor may open for, with its language. */
const LANGUAGES: Readonly<Record<string, string>> = {
  json: 'json',
  jsonata: 'jsonata',
  str: 'text',
  bin: 'json'
};

const DATES = [
  ['', 'milliseconds since epoch'],
  ['iso', 'ISO 8601 string'],
  ['object', 'date object']
] as const;

interface TypedInputProps extends InputProps {
  readonly types: readonly string[];
  readonly type: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly onType: (type: string, value: Json) => void;
}

export function TypedInput(props: TypedInputProps): JSX.Element {
  const { value, types, type, title, labels, testId, onType } = props;
  const [open, setOpen] = useState(false);
  const { entry } = useForm();
  const choices = types.includes(type) ? types : [...types, type];
  const language = LANGUAGES[type];
  return (
    <>
      <div className="vgd-typed" data-type={type}>
        {choices.length > 1 ? (
          <select
            aria-label={`Type of ${title}`}
            data-testid={`${testId}-type`}
            value={type}
            onChange={event => {
              onType(event.target.value, convert(value, event.target.value));
            }}
          >
            {choices.map(choice => (
              <option key={choice} value={choice}>
                {labels[choice] ?? LABELS[choice] ?? choice}
              </option>
            ))}
          </select>
        ) : (
          <span className="vgd-typed-only">{labels[type] ?? LABELS[type] ?? type}</span>
        )}
        <Value {...props} />
        {language ? (
          <button
            type="button"
            className="vgd-tool"
            title={open ? 'Close editor' : 'Open editor'}
            aria-label={`${open ? 'Close' : 'Open'} editor for ${title}`}
            aria-expanded={open}
            data-testid={`${testId}-expand`}
            onClick={() => {
              setOpen(!open);
            }}
          >
            <Icon name={open ? 'up' : 'down'} size={12} />
          </button>
        ) : null}
      </div>
      {open && language ? (
        <CodeInput
          {...props}
          id={`${props.id}-code`}
          testId={`${testId}-code`}
          field=""
          entry={entry}
          language={language}
        />
      ) : null}
    </>
  );
}

function Value(props: TypedInputProps): JSX.Element | null {
  const { id, value, type, describedBy, testId, onChange } = props;
  if (WITHOUT_VALUE.has(type)) return <span id={id} className="vgd-typed-rest" />;
  if (type === 'bool' || type === 'date') {
    const choices = type === 'date' ? DATES : BOOLEANS;
    const text = typedText(value);
    return (
      <select
        id={id}
        value={choices.some(([choice]) => choice === text) ? text : choices[0][0]}
        aria-describedby={describedBy}
        data-testid={testId}
        onChange={event => {
          onChange(event.target.value);
        }}
      >
        {choices.map(([choice, label]) => (
          <option key={choice} value={choice}>
            {label}
          </option>
        ))}
      </select>
    );
  }
  return isStored(type) ? <StoredInput {...props} /> : <PlainInput {...props} />;
}

const BOOLEANS = [
  ['false', 'false'],
  ['true', 'true']
] as const;

/** A path of the flow or global context, perhaps in one of several stores. */
function StoredInput(props: TypedInputProps): JSX.Element {
  const { store } = useEditor();
  const { store: name, path } = splitStore(typedText(props.value));
  const known = storesIn(store.getSnapshot().entries);
  const stores = name && !known.includes(name) ? [...known, name] : known;
  return (
    <>
      <PlainInput
        {...props}
        value={path}
        onChange={next => {
          const typed = splitStore(typedText(next));
          props.onChange(withStore(typed.store || name, typed.path));
        }}
      />
      {stores.length > 0 ? (
        <select
          className="vgd-typed-store"
          aria-label={`Context store for ${props.title}`}
          data-testid={`${props.testId}-store`}
          value={name}
          onChange={event => {
            props.onChange(withStore(event.target.value, path));
          }}
        >
          <option value="">default store</option>
          {stores.map(item => (
            <option key={item}>{item}</option>
          ))}
        </select>
      ) : null}
    </>
  );
}

function PlainInput(props: TypedInputProps): JSX.Element {
  const { id, value, type, describedBy, testId, onChange } = props;
  const { live, store } = useEditor();
  const { entry } = useForm();
  const list = useId();
  const [paths, setPaths] = useState<readonly string[]>([]);
  return (
    <>
      <input
        id={id}
        type="text"
        inputMode={type === 'num' ? 'decimal' : 'text'}
        className={type === 'str' || type === 'num' ? '' : 'vgd-mono'}
        value={typedText(value)}
        placeholder={PLACEHOLDERS[type] ?? ''}
        spellCheck={false}
        autoComplete="off"
        list={type === 'msg' ? list : undefined}
        aria-describedby={describedBy}
        data-testid={testId}
        onFocus={() => {
          if (type !== 'msg') return;
          const seen = messagesSeen(live, entry, store.getSnapshot().entries);
          setPaths(pathsOf(seen));
        }}
        onChange={event => {
          onChange(event.target.value);
        }}
      />
      {type === 'msg' ? (
        <datalist id={list}>
          {paths.map(path => (
            <option key={path} value={path} />
          ))}
        </datalist>
      ) : null}
    </>
  );
}

/** Paths of messages that were seen, two levels deep. */
function pathsOf(seen: readonly unknown[]): string[] {
  return fieldsAt(seen, []).flatMap(({ label }) => [
    label,
    ...fieldsAt(seen, [label]).map(inner => `${label}.${inner.label}`)
  ]);
}

/** Converts a value when its type changes, so that the form stays valid. */
function convert(value: Json, type: string): Json {
  const text = typedText(value);
  if (type === 'bool') return text === 'true' ? 'true' : 'false';
  if (type === 'date') return DATES.some(([choice]) => choice === text) ? text : '';
  if (type === 'num') return text.trim() === '' || Number.isNaN(Number(text)) ? '0' : text;
  if (WITHOUT_VALUE.has(type)) return /^[a-z]{5,}$/.test(type) || type === 'null' ? type : '';
  return text;
}
