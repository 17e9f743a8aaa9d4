/** The Find panel: find and replace in names, properties and code across all tabs. */

import { useEffect, useMemo, useRef, useState, type JSX } from 'react';
import { configLabel, isConfig } from '../../model/configs.js';
import { isPlaced, labelOf, tabOf, type Entry } from '../../model/entry.js';
import { nodeLabel } from '../../model/labels.js';
import {
  expressionOf,
  findAll,
  MAX_MATCHES,
  replacedText,
  replaceMatches,
  type Match,
  type Query
} from '../../model/findReplace.js';
import { useEditor, useSnapshot } from '../context.js';

const OPTIONS = [
  ['matchCase', 'Aa', 'Match case'],
  ['wholeWord', 'W', 'Match whole word'],
  ['regex', '.*', 'Regular expression']
] as const;

/** Characters around an occurrence that are shown. */
const AROUND = 24;

export function FindPanel(): JSX.Element {
  const { store, live } = useEditor();
  const { entries } = useSnapshot(store);
  const [query, setQuery] = useState<Query>({
    text: '',
    matchCase: false,
    wholeWord: false,
    regex: false
  });
  const [replacement, setReplacement] = useState('');
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => {
    input.current?.focus();
  }, []);
  const expression = useMemo(() => expressionOf(query), [query]);
  const matches = useMemo(
    () => (typeof expression === 'string' ? [] : findAll(entries, expression)),
    [entries, expression]
  );
  const replace = (targets: readonly Match[]): void => {
    if (typeof expression === 'string') return;
    let count = 0;
    store.change(writer => {
      count = replaceMatches(writer, targets, expression, replacement, query.regex);
    });
    live.say('info', `${count} ${count === 1 ? 'match' : 'matches'} replaced.`);
  };
  return (
    <>
      <div className="vgd-find" role="search">
        <div className="vgd-find-row">
          <input
            ref={input}
            type="search"
            placeholder="Find in all tabs"
            aria-label="Find in all tabs"
            data-testid="find-text"
            value={query.text}
            onChange={event => {
              setQuery({ ...query, text: event.target.value });
            }}
          />
          {OPTIONS.map(([key, sign, label]) => (
            <button
              key={key}
              type="button"
              className="vgd-tool"
              title={label}
              aria-label={label}
              aria-pressed={query[key]}
              data-testid={`find-${key}`}
              onClick={() => {
                setQuery({ ...query, [key]: !query[key] });
              }}
            >
              {sign}
            </button>
          ))}
        </div>
        <div className="vgd-find-row">
          <input
            type="text"
            placeholder={query.regex ? 'Replace with ($1 for the first group)' : 'Replace with'}
            aria-label="Replace with"
            data-testid="find-replacement"
            value={replacement}
            onChange={event => {
              setReplacement(event.target.value);
            }}
          />
          <button
            type="button"
            className="vgd-button"
            disabled={matches.length === 0}
            data-testid="replace-all"
            onClick={() => {
              replace(matches);
            }}
          >
            Replace all
          </button>
        </div>
        <p className="vgd-description" role="status" data-testid="find-count">
          {typeof expression === 'string'
            ? expression
            : `${matches.length}${matches.length === MAX_MATCHES ? ' and more' : ''} found`}
        </p>
      </div>
      <div className="vgd-panel-body" data-testid="find-panel">
        {typeof expression === 'string' ? null : (
          <Results
            matches={matches}
            expression={expression}
            replacement={replacement}
            regex={query.regex}
            onReplace={match => {
              replace([match]);
            }}
          />
        )}
      </div>
    </>
  );
}

interface ResultsProps {
  readonly matches: readonly Match[];
  readonly expression: RegExp;
  readonly replacement: string;
  readonly regex: boolean;
  readonly onReplace: (match: Match) => void;
}

/** The occurrences, by the node that they are in. */
function Results(props: ResultsProps): JSX.Element {
  const { store, palette, actions, ui } = useEditor();
  const { byId } = store.getSnapshot();
  const ids = [...new Set(props.matches.map(({ id }) => id))];
  const open = (entry: Entry): void => {
    if (entry.type === 'tab') ui.set({ tab: entry.id });
    else if (isPlaced(entry)) actions.reveal(entry.id);
    else actions.open(entry.id);
  };
  return (
    <>
      {ids.map(id => {
        const entry = byId.get(id);
        if (!entry) return null;
        const type = palette.get(entry.type);
        const tab = byId.get(tabOf(entry));
        const name = isConfig(entry, palette) ? configLabel(entry, type) : nodeLabel(entry, type);
        return (
          <section key={id} className="vgd-found">
            <button
              type="button"
              className="vgd-found-name"
              data-testid={`found-${id}`}
              onClick={() => {
                open(entry);
              }}
            >
              {name} <small>{tab ? `${entry.type} · ${labelOf(tab)}` : entry.type}</small>
            </button>
            {props.matches
              .filter(match => match.id === id)
              .map(match => (
                <Place key={`${match.path.join('.')}-${match.index}`} {...props} match={match} />
              ))}
          </section>
        );
      })}
    </>
  );
}

function Place(props: ResultsProps & { readonly match: Match }): JSX.Element {
  const { match, expression, replacement, regex, onReplace } = props;
  const { text, start, end } = match;
  const next = replacedText(text, [match], expression, replacement, regex);
  const instead = next.slice(start, next.length - (text.length - end));
  const field = match.path.join('.');
  return (
    <div className="vgd-place">
      <small title={field}>{field}</small>
      <code>
        {start > AROUND ? '…' : ''}
        {text.slice(Math.max(0, start - AROUND), start)}
        {replacement ? (
          <>
            <del>{text.slice(start, end)}</del>
            <ins>{instead}</ins>
          </>
        ) : (
          <mark>{text.slice(start, end)}</mark>
        )}
        {text.slice(end, end + AROUND)}
        {text.length > end + AROUND ? '…' : ''}
      </code>
      <button
        type="button"
        className="vgd-link"
        aria-label={`Replace this match in ${field}`}
        data-testid={`replace-${match.id}-${field}-${match.index}`}
        onClick={() => {
          onReplace(match);
        }}
      >
        replace
      </button>
    </div>
  );
}
