/** The sql node's database browser: tables and a row preview. All content is inserted as text. */

import type { DatabaseExtras, DatabaseOptions } from '../canvas/extras.js';
import { reasonOf } from '../../../model/reason.js';

interface Tables {
  readonly tables: readonly { name: string; columns: readonly (readonly [string, string])[] }[];
  readonly note: string;
}

interface Preview {
  readonly columns: readonly string[];
  /** Text and kind of each value. */
  readonly rows: readonly (readonly (readonly [string, string])[])[];
  readonly isCut: boolean;
}

/** What to show, and the sentence below it. */
type Shown = readonly [HTMLElement[], string];

/** With more tables than this, they start collapsed. */
const MAX_OPEN = 3;

/** Queries only when a button is pressed, because opening a form must not contact a server. */
function databaseView(parent: HTMLElement, { ask }: DatabaseOptions): void {
  const body = element('div', 'vgd-database-body');
  body.hidden = true;
  body.tabIndex = 0; // it scrolls
  const note = element('p', 'vgd-description');
  note.setAttribute('role', 'status');
  let newest = 0;
  const button = (label: string, field: string, draw: (text: string) => Shown): HTMLElement => {
    const load = async (): Promise<void> => {
      const turn = ++newest;
      note.className = 'vgd-description';
      note.textContent = 'Querying the database…';
      let shown: Shown;
      let hasFailed = false;
      try {
        shown = draw(await ask(field));
      } catch (error) {
        shown = [[], reasonOf(error)];
        hasFailed = true;
      }
      if (turn !== newest) return;
      body.replaceChildren(...shown[0]);
      body.hidden = shown[0].length === 0;
      note.className = hasFailed ? 'vgd-finding' : 'vgd-description';
      note.textContent = shown[1];
    };
    const node = element('button', 'vgd-button', label);
    node.type = 'button';
    node.dataset['testid'] = `database-${field}`;
    node.addEventListener('click', () => void load());
    return node;
  };
  const buttons = element(
    'div',
    'vgd-database-buttons',
    button('Show tables', 'tables', text => tablesOf(JSON.parse(text) as Tables)),
    button('Preview', 'preview', text => previewOf(JSON.parse(text) as Preview))
  );
  parent.replaceChildren(buttons, body, note);
}

function tablesOf({ tables, note }: Tables): Shown {
  const folds = tables.map(({ name, columns }) => {
    const fold = element(
      'details',
      '',
      element('summary', '', name, element('span', '', counted(columns.length, 'column'))),
      ...columns.map(([column, type]) => element('div', '', column, element('span', '', type)))
    );
    fold.open = tables.length <= MAX_OPEN;
    return fold;
  });
  return [folds, `${counted(tables.length, 'table')}. ${note}`];
}

function previewOf({ columns, rows, isCut }: Preview): Shown {
  const isNumber = (index: number): boolean => rows.some(row => row[index]?.[1] === 'number');
  const heads = columns.map((name, index) =>
    element('th', isNumber(index) ? 'vgd-database-number' : '', name)
  );
  const lines = rows.map(row =>
    element('tr', '', ...row.map(([text, kind]) => element('td', `vgd-database-${kind}`, text)))
  );
  const table = element(
    'table',
    '',
    element('thead', '', element('tr', '', ...heads)),
    element('tbody', '', ...lines)
  );
  return [[table], `${isCut ? 'First ' : ''}${counted(rows.length, 'row')}.`];
}

function counted(count: number, noun: string): string {
  return `${String(count)} ${noun}${count === 1 ? '' : 's'}`;
}

function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  className: string,
  ...children: (HTMLElement | string)[]
): HTMLElementTagNameMap[Tag] {
  const node = document.createElement(tag);
  node.className = className;
  node.append(...children);
  return node;
}

export default { databaseView } satisfies DatabaseExtras;
