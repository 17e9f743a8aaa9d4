/** The history setting in the form of a tab: `vgd.history` (`vgd_kernel/model/document/history_limits.py`). */

import type { JSX } from 'react';
import type { CanvasFeature } from '../../../canvas/features.js';
import type { Draft, PartProps } from '../../../canvas/form/form.js';
import { CheckRow, TextRow } from '../../../canvas/form/rows.js';
import { isObject, isTab, type Json, type JsonObject } from '../../../model/entry.js';

const LIMITS = [
  ['runs', 'Runs to keep', 10_000, 'Failed runs are counted separately. Default: 100.'],
  [
    'max_mb',
    'Full data limit (MB)',
    1000,
    'Data stored in full per run, for retries. Default: 100.'
  ]
] as const;

function settingOf({ vgd }: Draft): JsonObject {
  const setting = isObject(vgd) ? vgd['history'] : undefined;
  return isObject(setting) ? setting : setting === false ? { enabled: false } : {};
}

function HistoryPart({ values, findings, onChange }: PartProps): JSX.Element {
  const setting = settingOf(values);
  const set = (key: string, value: Json | undefined): void => {
    const history = replaced(setting, key, value);
    const own = isObject(values['vgd']) ? values['vgd'] : {};
    const vgd = replaced(own, 'history', Object.keys(history).length > 0 ? history : undefined);
    onChange({ vgd: Object.keys(vgd).length > 0 ? vgd : undefined });
  };
  const isOn = setting['enabled'] !== false;
  return (
    <>
      <p className="vgd-description vgd-form-intro">
        Jobs and deployments store what each node received and sent. This applies to all tabs.
      </p>
      <CheckRow
        title="Keep run history"
        testId="history-enabled"
        checked={isOn}
        onChange={checked => {
          set('enabled', checked ? undefined : false);
        }}
      />
      {LIMITS.filter(() => isOn).map(([key, title, , description]) => (
        <TextRow
          key={key}
          {...{ title, description }}
          type="number"
          testId={`history-${key}`}
          value={typeof setting[key] === 'number' ? String(setting[key]) : ''}
          finding={findings.get(`vgd.history.${key}`)}
          onChange={text => {
            set(key, text === '' ? undefined : Number(text));
          }}
        />
      ))}
    </>
  );
}

function replaced(object: JsonObject, key: string, value: Json | undefined): JsonObject {
  const others = Object.fromEntries(Object.entries(object).filter(([name]) => name !== key));
  return value === undefined ? others : { ...others, [key]: value };
}

function check(values: Draft): Map<string, string> {
  const findings = new Map<string, string>();
  for (const [key, , max] of LIMITS) {
    const value = settingOf(values)[key] ?? 1;
    const isNumber = key === 'runs' ? Number.isInteger(value) : typeof value === 'number';
    if (!isNumber || Number(value) < 1 || Number(value) > max) {
      findings.set(`vgd.history.${key}`, `Enter a number from 1 to ${max}.`);
    }
  }
  return findings;
}

const feature: CanvasFeature = {
  slots: {
    formParts: [{ id: 'history', title: 'Run history', Body: HistoryPart, check, appliesTo: isTab }]
  }
};

export default feature;
