/** The Deploy dialog's editor for per-device variables and secrets. */

import type { JsonObject } from '../../../model/entry.js';
import type { DeploymentExtras } from '../canvas/extras.js';

const KINDS = { device_environment: 'variable', device_secrets: 'secret' };

const ABOUT =
  'Nodes read these as ${NAME}. Each device receives only its own. Values that you set earlier are kept.';

function deviceValues(parent: HTMLElement, onChange: (fields: JsonObject | null) => void): void {
  const rows = element('div', {});
  const note = element('p', { className: 'vgd-description', textContent: ABOUT });
  const report = (): void => {
    const fields = fieldsOf(rows);
    note.className = fields ? 'vgd-description' : 'vgd-finding';
    note.textContent = fields
      ? ABOUT
      : 'Enter a device and a name in each row, without duplicates.';
    onChange(fields);
  };
  rows.addEventListener('input', report);
  const buttons = element('div', { className: 'vgd-device-row' });
  for (const [field, kind] of Object.entries(KINDS)) {
    const add = (): void => {
      const row = element('div', { className: 'vgd-device-row' });
      row.dataset['field'] = field;
      for (const title of ['Device', 'Name', 'Value']) {
        const type = kind === 'secret' && title === 'Value' ? 'password' : 'text';
        const input = element('input', { type, placeholder: title, autocomplete: 'off' });
        input.setAttribute('aria-label', `${title} of the ${kind}`);
        row.append(input);
      }
      row.append(
        button('Remove', () => {
          row.remove();
          report();
        })
      );
      rows.append(row);
      row.querySelector('input')?.focus();
    };
    buttons.append(button(`Add ${kind}`, add));
  }
  const label = element('span', { className: 'vgd-field-label', textContent: 'Device values' });
  const body = element('div', {});
  body.append(rows, buttons);
  parent.replaceChildren(label, body, note);
}

function fieldsOf(rows: HTMLElement): JsonObject | null {
  const fields: Record<string, Record<string, Record<string, string>>> = {};
  const seen = new Set<string>();
  for (const row of rows.querySelectorAll('div')) {
    const texts = [...row.querySelectorAll('input')].map(input => input.value);
    if (!texts.some(Boolean)) continue;
    const [device, name] = texts.map(text => text.trim());
    const key = JSON.stringify([device, name]);
    if (!device || !name || seen.has(key)) return null;
    seen.add(key);
    const field = row.dataset['field'] ?? '';
    const own = { ...fields[field]?.[device], [name]: texts[2] ?? '' };
    fields[field] = { ...fields[field], [device]: own };
  }
  return fields;
}

function button(textContent: string, onclick: () => void): HTMLElement {
  return element('button', { type: 'button', className: 'vgd-button', textContent, onclick });
}

function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  properties: Partial<HTMLElementTagNameMap[Tag]>
): HTMLElementTagNameMap[Tag] {
  return Object.assign(document.createElement(tag), properties);
}

export default { deviceValues } satisfies DeploymentExtras;
