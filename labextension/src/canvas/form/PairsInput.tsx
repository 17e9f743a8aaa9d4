/** Inputs for a list of name-value pairs and for a list of strings. */

import type { JSX } from 'react';
import { isObject, typedText, type Json } from '../../model/entry.js';
import { Icon } from '../icons.js';
import type { InputProps } from './inputs.js';

interface PairsProps extends InputProps {
  /** Suggested names and values. */
  readonly known?: readonly (readonly [string, string])[];
}

export function PairsInput(props: PairsProps): JSX.Element {
  const { id, value, title, testId, known = [], onChange } = props;
  const pairs = Object.entries(isObject(value) ? value : {});
  const write = (next: readonly (readonly [string, unknown])[]): void => {
    onChange(Object.fromEntries(next) as Json);
  };
  return (
    <Rows
      id={id}
      title={title}
      testId={testId}
      rows={pairs.map(([name, item]) => [name, typedText(item)])}
      labels={['Name', 'Value']}
      offers={(index, part) => {
        const offered = known.filter(([name]) => part === 0 || name === pairs[index]?.[0]);
        return [...new Set(offered.map(pair => pair[part] ?? ''))];
      }}
      onRow={(index, [name = '', text = '']) => {
        write(pairs.toSpliced(index, 1, [name, text]));
      }}
      onRemove={index => {
        write(pairs.toSpliced(index, 1));
      }}
      onAdd={() => {
        let name = known.find(([other]) => !pairs.some(([own]) => own === other))?.[0] ?? 'name';
        while (pairs.some(([other]) => other === name)) name += '-';
        write([...pairs, [name, '']]);
      }}
    />
  );
}

export function TextsInput({ id, value, title, testId, onChange }: InputProps): JSX.Element {
  const texts: readonly Json[] = Array.isArray(value) ? value : [];
  return (
    <Rows
      id={id}
      title={title}
      testId={testId}
      rows={texts.map(item => [typedText(item)])}
      labels={['Text']}
      onRow={(index, [text = '']) => {
        onChange(texts.toSpliced(index, 1, text));
      }}
      onRemove={index => {
        onChange(texts.toSpliced(index, 1));
      }}
      onAdd={() => {
        onChange([...texts, '']);
      }}
    />
  );
}

interface RowsProps {
  readonly id: string;
  readonly title: string;
  readonly testId: string;
  readonly rows: readonly (readonly string[])[];
  readonly labels: readonly string[];
  /** Returns the suggestions for one cell. */
  readonly offers?: (index: number, part: number) => readonly string[];
  readonly onRow: (index: number, row: readonly string[]) => void;
  readonly onRemove: (index: number) => void;
  readonly onAdd: () => void;
}

function Rows(props: RowsProps): JSX.Element {
  const { id, title, testId, rows, labels, offers, onRow, onRemove, onAdd } = props;
  return (
    <div className="vgd-pairs" id={id} role="group" aria-label={title} data-testid={testId}>
      {rows.map((row, index) => (
        <div key={index} className="vgd-pair">
          {row.map((text, part) => (
            <input
              key={part}
              type="text"
              value={text}
              list={offers ? `${id}-${index}-${part}` : undefined}
              placeholder={labels[part]}
              aria-label={`${labels[part]} ${index + 1} of ${title}`}
              data-testid={`${testId}-${index}-${part}`}
              onChange={event => {
                onRow(index, row.toSpliced(part, 1, event.target.value));
              }}
            />
          ))}
          {offers
            ? row.map((_, part) => (
                <datalist key={part} id={`${id}-${index}-${part}`}>
                  {offers(index, part).map(text => (
                    <option key={text} value={text} />
                  ))}
                </datalist>
              ))
            : null}
          <button
            type="button"
            className="vgd-tool"
            aria-label={`Remove row ${index + 1} of ${title}`}
            onClick={() => {
              onRemove(index);
            }}
          >
            <Icon name="close" size={12} />
          </button>
        </div>
      ))}
      <button
        type="button"
        className="vgd-button vgd-add"
        data-testid={`${testId}-add`}
        onClick={onAdd}
      >
        <Icon name="plus" size={12} /> Add
      </button>
    </div>
  );
}
