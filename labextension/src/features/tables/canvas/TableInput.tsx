/**
 * Form controls for table nodes: column and value pickers, expressions, detected options, files.
 */

import { useContext, useLayoutEffect, useMemo, useState, type JSX } from 'react';
import { typedText } from '../../../model/entry.js';
import { useEditor, useSnapshot } from '../../../canvas/context.js';
import { bucketsOf } from '../model/buckets.js';
import { editedValue, plainValue } from '../model/notation.js';
import { completeExpression, tableOf, type Column } from '../model/tables.js';
import { CodeText } from '../../../canvas/form/CodeText.js';
import { SelectInput, TextInput, type InputProps } from '../../../canvas/form/inputs.js';
import { TextsInput } from '../../../canvas/form/PairsInput.js';
import { FurtherTables } from './FurtherTables.js';
import { Replacements } from './Replacements.js';
import { SecondTable } from './SecondTable.js';
import { PreviewContext } from './usePreview.js';
import { useTableFiles } from './useTableFiles.js';
import type { FeatureControlProps } from '../../../canvas/form/controls.js';

type TableInputProps = FeatureControlProps<'table'>;

/** Falls back to text input while the table is unknown. */
export function TableInput(props: TableInputProps): JSX.Element {
  const { field, value, draft, path, onChange } = props;
  const preview = useContext(PreviewContext);
  const table = tableOf(preview, field.table);
  const columns = table?.columns ?? [];
  const eligible = columns.filter(({ type }) => !field.types[0] || field.types.includes(type));
  const counts = Object.entries(table?.values ?? {}).find(([of]) => of === draft[field.of]);
  const values = (counts?.[1] ?? []).map(([text, count]): Option => [text, `${count}×`]);
  const notation = table?.notations?.[typedText(draft[field.of])] ?? '';
  switch (field.widget) {
    case 'column': {
      if (!table) return <TextInput {...props} placeholder={field.empty} />;
      const choices = eligible.map(column => ({
        value: column.name,
        label: `${column.name}  ·  ${factsOf(column)}`
      }));
      const none = { value: '', label: `(${field.empty || 'select'})` };
      return <SelectInput {...props} open choices={[none, ...choices]} />;
    }
    case 'columns': {
      // a field that was a string before lists were supported stays a string
      const isText = typeof field.initial === 'string';
      // a node with several tables offers the columns of all of them
      const offered = preview.offers[path]?.map((name): Option => [name, '']);
      if (!table && !offered) return isText ? <TextInput {...props} /> : <TextsInput {...props} />;
      const names = typeof value === 'string' ? value.split(',').map(name => name.trim()) : value;
      return (
        <Checks
          {...props}
          value={Array.isArray(names) ? names.filter(Boolean) : []}
          options={offered ?? eligible.map(column => [column.name, factsOf(column)])}
          empty={field.empty}
          onChange={chosen => {
            onChange(isText && !chosen.join('').includes(',') ? chosen.join(', ') : chosen);
          }}
        />
      );
    }
    case 'value':
      return <ValueInput {...props} options={values} notation={notation} />;
    case 'values':
      if (!counts) return <TextsInput {...props} />;
      return <Checks {...props} options={values} empty={field.empty} notation={notation} isOpen />;
    case 'replacements':
      return draft['action'] === 'replace' ? <Replacements {...props} /> : <TextInput {...props} />;
    case 'expression':
      return <Expression {...props} columns={columns} />;
    case 'guessed':
      return <Guessed {...props} />;
    case 'file':
    case 'bucket':
      return <FilePath {...props} />;
    case 'sender':
      return <SecondTable {...props} />;
    case 'senders':
      return <FurtherTables {...props} />;
  }
}

function factsOf({ type, example }: Column): string {
  return example ? `${type}, ${example.slice(0, 24)}` : type;
}

function Expression(props: TableInputProps & { readonly columns: readonly Column[] }): JSX.Element {
  const { id, value, title, path, columns, describedBy, testId, onChange } = props;
  const { problem, terms } = useContext(PreviewContext);
  const problems = useMemo(
    () =>
      problem?.field === path
        ? [{ line: 1, text: problem.text, severity: 'error' as const, span: problem.span ?? null }]
        : [],
    [problem, path]
  );
  return (
    <CodeText
      {...{ id, describedBy, testId, problems, onChange }}
      isLine
      text={typedText(value)}
      language="formula"
      label={title}
      complete={before => completeExpression(before, columns, terms)}
    />
  );
}

/** A dropdown that starts with the detected value, or a text input with it as the placeholder. */
function Guessed(props: TableInputProps): JSX.Element {
  const { field, path, value, onChange } = props;
  const { guesses, offers } = useContext(PreviewContext);
  const [isTyping, setTyping] = useState(false);
  const labels = new Map(Object.entries(field.labels).filter(([key]) => key !== ''));
  for (const offer of offers[path] ?? []) labels.set(offer, labels.get(offer) ?? offer);
  const guess = guesses[path];
  const first = guess ? `Detected: ${labels.get(guess) ?? guess}` : field.empty || 'Auto-detect';
  const text = typedText(value);
  if (isTyping || labels.size === 0) {
    const options = [...labels].map(([key, label]): Option => [key, label === key ? '' : label]);
    return <SuggestInput {...props} placeholder={first} options={options} />;
  }
  const choices = [['', first], ...labels, [true, 'Other…']] as const;
  return (
    <SelectInput
      {...props}
      open
      value={text}
      choices={choices.map(([key, label]) => ({ value: key === true ? [] : key, label }))}
      onChange={next => {
        if (typeof next === 'string') onChange(next);
        else setTyping(true);
      }}
    />
  );
}

/** Offers table files, and the buckets of other steps with their settings. */
function FilePath(props: TableInputProps): JSX.Element {
  const { field, onChange, onDraft } = props;
  const tableFiles = useTableFiles();
  const buckets = bucketsOf(useSnapshot(useEditor().store).entries);
  const options = [
    ...[...buckets.keys()].map((url): Option => [url, 'bucket']),
    ...(field.widget === 'file' ? tableFiles : []).map((path): Option => [path, ''])
  ];
  return (
    <SuggestInput
      {...props}
      placeholder={field.empty}
      options={options}
      onPick={path => {
        onChange(path);
        onDraft(buckets.get(path) ?? {});
      }}
    />
  );
}

/** A value and its note. */
type Option = readonly [string, string];

/** A list with more options than this gets a search box. */
const FEW = 8;

/** A text input with a dropdown that lists all options, regardless of the input. */
function SuggestInput(
  props: InputProps & {
    readonly options: readonly Option[];
    readonly placeholder?: string;
    readonly onPick?: (text: string) => void;
  }
): JSX.Element {
  const { options, title, testId, onPick = props.onChange } = props;
  return (
    <div className="vgd-typed vgd-suggesting">
      <TextInput {...props} />
      {options.length > 0 ? (
        <select
          value={-1}
          aria-label={`Options for ${title}`}
          data-testid={`${testId}-choices`}
          onChange={event => {
            onPick(options[Number(event.target.value)]?.[0] ?? '');
          }}
        >
          <option value={-1} hidden />
          {options.map(([text, note], index) => (
            <option key={index} value={index}>
              {note ? `${text}  ·  ${note}` : text}
            </option>
          ))}
        </select>
      ) : null}
    </div>
  );
}

/** A value of a column. It may be typed as in the file, but is stored in one notation. */
function ValueInput(
  props: InputProps & { readonly options: readonly Option[]; readonly notation: string }
): JSX.Element {
  const { value, notation, onChange } = props;
  const [typed, setTyped] = useState('');
  const text = typedText(value);
  const plain = plainValue(typed, notation);
  // not in the handler, because the preview may bring the notation after the last key
  useLayoutEffect(() => {
    if (text === typed && text !== plain) onChange(plain);
  }, [plain, text, typed, onChange]);
  const shown = plain === text ? typed : editedValue(text, notation);
  return (
    <>
      <SuggestInput
        {...props}
        value={shown}
        onChange={next => {
          setTyped(typedText(next));
          onChange(next);
        }}
        onPick={picked => {
          setTyped('');
          onChange(picked);
        }}
      />
      {shown === text ? null : <p className="vgd-description">Read as {text}</p>}
      {text === '' ? <ValueButtons {...props} /> : null}
    </>
  );
}

/** Offers the values of a column that has only a few, each with one click. */
function ValueButtons(props: InputProps & { readonly options: readonly Option[] }): JSX.Element {
  const { options, title, testId, onChange } = props;
  if (options.length === 0 || options.length > FEW) return <></>;
  return (
    <div className="vgd-value-buttons" role="group" aria-label={`Suggestions for ${title}`}>
      {options.map(([text, note]) => (
        <button
          key={text}
          type="button"
          className="vgd-button"
          title={`${text}  ·  ${note}`}
          data-testid={`${testId}-is-${text}`}
          onClick={({ currentTarget }) => {
            // the button disappears, and the focus must stay in the form
            currentTarget.closest('.vgd-field')?.querySelector('input')?.focus();
            onChange(text);
          }}
        >
          {text}
        </button>
      ))}
    </div>
  );
}

interface ChecksProps extends Omit<InputProps, 'onChange'> {
  readonly options: readonly Option[];
  /** The meaning of an empty selection. */
  readonly empty: string;
  /** Also allows the search text itself to be selected. */
  readonly isOpen?: boolean;
  /** How the search text is read; see `plainValue`. */
  readonly notation?: string;
  readonly onChange: (chosen: string[]) => void;
}

/** A checkbox list. The value is in selection order; items that the table lacks are shown first. */
function Checks(props: ChecksProps): JSX.Element {
  const { id, value, options, empty, isOpen = false, title, testId, onChange } = props;
  const [typed, setTyped] = useState('');
  const search = plainValue(typed, props.notation ?? '');
  const chosen = Array.isArray(value) ? value.map(typedText) : [];
  const known = new Set(options.map(([text]) => text));
  const others = [...new Set(isOpen && search ? [...chosen, search] : chosen)]
    .filter(text => !known.has(text))
    .map((text): Option => [text, isOpen ? '' : 'not in table']);
  const shown = [...others, ...options].filter(([text]) =>
    text.toLowerCase().includes(search.toLowerCase())
  );
  return (
    <div id={id} role="group" aria-label={title} data-testid={testId}>
      {options.length > FEW ? (
        <input
          type="search"
          value={typed}
          placeholder="Search"
          aria-label={`Search ${title}`}
          onChange={event => {
            setTyped(event.target.value);
          }}
        />
      ) : null}
      {search === typed ? null : <p className="vgd-description">Read as {search}</p>}
      <div className="vgd-checks vgd-nodes vgd-columns">
        {shown.map(([text, note], index) => (
          <label key={index}>
            <input
              type="checkbox"
              className="vgd-check"
              value={text}
              checked={chosen.includes(text)}
              onChange={({ target }) => {
                onChange(target.checked ? [...chosen, text] : chosen.filter(it => it !== text));
              }}
            />
            <span>{text}</span>
            {chosen.length > 1 && !isOpen && chosen.includes(text) ? (
              <b>{chosen.indexOf(text) + 1}</b>
            ) : null}
            <small>{note}</small>
          </label>
        ))}
      </div>
      {empty ? (
        <p className="vgd-description vgd-columns-chosen">
          {chosen.length === 0
            ? `None selected: ${empty}.`
            : `${chosen.length} selected: ${chosen.join(', ')}`}
        </p>
      ) : null}
    </div>
  );
}
