/** Edits an entry's fields as JSON when its type is not installed or its schema is invalid. */

import { VERSION } from '../../../model/version.js';
import { useState, type JSX } from 'react';
import { isObject, typedText, type Entry, type Json } from '../../../model/entry.js';
import { parseWithoutRounding } from '../../../model/exactJson.js';
import { packageOf } from '../../../model/packages.js';
import { CodeInput } from '../CodeInput.js';
import { useForm, type Draft, type FormPart, type PartProps } from '../form.js';
import { reasonOf } from '../../../model/reason.js';

/** Fields that the editor manages. */
const PLACE = new Set([
  'id',
  'type',
  'z',
  'g',
  'x',
  'y',
  'w',
  'h',
  'wires',
  'd',
  'l',
  'vgd',
  VERSION
]);

/** The draft key for a JSON error. No flow file has this key. */
const UNREAD = '\u0000unread';

/** @param reason Why there is no form; empty: the type is not installed. */
export function rawPart(reason: string): FormPart {
  return {
    id: 'properties',
    title: 'Properties',
    Body: reason ? BrokenOf(reason) : UnknownType,
    check: values => {
      const unread = values[UNREAD];
      return new Map(typeof unread === 'string' ? [['json', unread]] : []);
    }
  };
}

const bodies = new Map<string, (props: PartProps) => JSX.Element>();

function BrokenOf(reason: string): (props: PartProps) => JSX.Element {
  const known = bodies.get(reason);
  if (known) return known;
  const Body = (props: PartProps): JSX.Element => (
    <>
      <p className="vgd-finding" role="alert" data-testid="form-broken">
        {reason} Its fields are preserved and can be edited as JSON.
      </p>
      <RawFields {...props} />
    </>
  );
  bodies.set(reason, Body);
  return Body;
}

function UnknownType(props: PartProps): JSX.Element {
  const { entry } = useForm();
  const known = packageOf(entry.type);
  return (
    <>
      <div className="vgd-finding" role="alert" data-testid="unknown-type">
        <p>
          The node type “{entry.type}” is not installed. The node is preserved but does not run.
        </p>
        {known ? (
          <p>
            It is provided by the package <code>{known}</code>. Install it from{' '}
            <em>Community nodes</em> in the palette.
          </p>
        ) : null}
      </div>
      <RawFields {...props} />
    </>
  );
}

function RawFields({ values, findings, onChange }: PartProps): JSX.Element {
  const { entry } = useForm();
  const [text, setText] = useState(() => JSON.stringify(fieldsOf(values), null, 2));
  const finding = findings.get('json') ?? '';
  return (
    <div className="vgd-field vgd-field-code" data-invalid={finding !== ''}>
      <label htmlFor="vgd-raw">Fields (JSON)</label>
      <CodeInput
        id="vgd-raw"
        title="Fields"
        testId="field-raw"
        describedBy={finding ? 'vgd-raw-note' : undefined}
        field=""
        entry={entry}
        language="json"
        value={text}
        onChange={next => {
          const typed = typedText(next);
          setText(typed);
          onChange(changeOf(entry, typed));
        }}
      />
      {finding ? (
        <p id="vgd-raw-note" className="vgd-finding" data-testid="finding-raw">
          {finding}
        </p>
      ) : null}
    </div>
  );
}

function fieldsOf(values: Draft): Record<string, Json> {
  const own = Object.entries(values).filter(([key, value]) => {
    return !PLACE.has(key) && key !== UNREAD && value !== undefined;
  });
  return Object.fromEntries(own) as Record<string, Json>;
}

/** The change described by the JSON text. Omitted keys are removed. */
function changeOf(entry: Entry, text: string): Draft {
  let data: unknown;
  try {
    data = parseWithoutRounding(text);
  } catch (error) {
    return { [UNREAD]: `Invalid JSON: ${reasonOf(error)}` };
  }
  if (!isObject(data)) return { [UNREAD]: 'Enter a JSON object, such as {"field": value}.' };
  const taken = Object.keys(data).filter(key => PLACE.has(key));
  if (taken.length > 0) {
    return {
      [UNREAD]: `These fields are managed by the editor and must be removed here: ${taken.join(', ')}.`
    };
  }
  const gone = Object.keys(fieldsOf(entry)).filter(key => !(key in data));
  return {
    [UNREAD]: undefined,
    ...Object.fromEntries(gone.map(key => [key, undefined])),
    ...(data as Record<string, Json>)
  };
}
