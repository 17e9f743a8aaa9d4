/** The job form's parameter fields. Values that equal the file's defaults are not stored. */

import { useEffect, useState, type JSX } from 'react';
import { CheckRow, PairsRow, TextRow } from '../../../../canvas/form/rows.js';
import { textOf, typedText, type JsonObject } from '../../../../model/entry.js';
import { objectOf } from '../../model/jobs.js';
import type { Parameter } from '../../model/check.js';
import { fieldAt } from '../../model/plan.js';
import { useJobsStore } from '../store.js';
import { useField, usePlan } from './plan.js';
import type * as Rest from '../../../../generated/rest.js';

const KINDS: Readonly<Record<string, string>> = {
  int: 'an integer',
  float: 'a number',
  list: 'a JSON array',
  dict: 'a JSON object'
};

/** Parameters that every flow has without declaring them (`STARTING` in `flow_parameters.py`). */
export const BUILT_IN = ['payload', 'run_for_s'];

export function isBuiltIn(plan: JsonObject, { name }: Parameter): boolean {
  return BUILT_IN.includes(name) && !textOf(plan['target']).endsWith('.ipynb');
}

export function BuiltInParameters(): JSX.Element {
  const { plan, parameters } = usePlan();
  return (
    <>
      {parameters
        .filter(each => isBuiltIn(plan, each))
        .map(each => (
          <Row key={each.name} parameter={each} />
        ))}
    </>
  );
}

export function ParameterFields(): JSX.Element {
  const { plan, parameters, warnings, findings, set } = usePlan();
  const isNotebook = textOf(plan['target']).endsWith('.ipynb');
  const own = parameters.filter(each => !isBuiltIn(plan, each));
  const remarks = warnings.map(warning => (
    <p key={warning} role="status">
      {warning}
    </p>
  ));
  if (own.length === 0 && !isNotebook) return <>{remarks}</>;
  const names = new Set(parameters.map(({ name }) => name));
  const values = Object.entries(objectOf(plan['parameters']));
  const declared = values.filter(([name]) => names.has(name));
  const further = values.filter(([name]) => !names.has(name));
  const problems = further.flatMap(([name]) => findings.get(`parameters.${name}`) ?? []);
  return (
    <fieldset className="vgd-job-part">
      <legend>Parameters</legend>
      {own.map(parameter => (
        <Row key={parameter.name} parameter={parameter} />
      ))}
      {isNotebook ? (
        <PairsRow
          title={parameters.length > 0 ? 'Additional parameters' : 'Values'}
          about="Parameters that are not defined in the cell tagged “parameters”."
          testId="job-further"
          value={Object.fromEntries(further.map(([name, value]) => [name, typedText(value)]))}
          finding={(problems.length > 0 ? problems : warnings).join(' ') || undefined}
          onChange={pairs => {
            set('parameters', { ...Object.fromEntries(declared), ...pairs });
          }}
        />
      ) : (
        remarks
      )}
    </fieldset>
  );
}

function Row({ parameter }: { readonly parameter: Parameter }): JSX.Element {
  const { name, kind, default: initial, help } = parameter;
  const { plan, set } = usePlan();
  const path = `parameters.${name}`;
  const field = useField(path);
  const override = fieldAt(plan, path);
  if (kind === 'bool') {
    return (
      <CheckRow
        title={help ? `${name}: ${help}` : name}
        testId={field.testId}
        checked={(override ?? initial) === true}
        onChange={checked => {
          set(path, checked === initial ? undefined : checked);
        }}
      />
    );
  }
  const usual = typedText(initial);
  return (
    <TextRow
      title={name}
      {...field}
      value={override === undefined ? usual : field.value}
      description={[
        help || KINDS[kind],
        override === undefined ? '' : `${usual || 'empty'} in the file`
      ]
        .filter(Boolean)
        .join('; ')}
      onChange={text => {
        set(path, text === usual ? undefined : text);
      }}
    />
  );
}

interface Target {
  readonly parameters: readonly Parameter[];
  /** A name for the job of an untitled flow; otherwise empty. */
  readonly proposedName: string;
}

const UNKNOWN_TARGET: Target = { parameters: [], proposedName: '' };

/** Loads a file's parameters; empty if the file does not exist. */
export function useTarget(target: string, fileVersion: number): Target {
  const { api } = useJobsStore();
  const [facts, setFacts] = useState(UNKNOWN_TARGET);
  useEffect(() => {
    let isCanceled = false;
    const take = (result: Target): void => {
      if (!isCanceled) setFacts(result);
    };
    api.request('GET', ['jobs', 'form'], undefined, { target }).then(
      result => {
        const form = result as Rest.Responses['getJobForm'];
        take({ parameters: form.parameters ?? [], proposedName: form.proposed_name ?? '' });
      },
      () => {
        take(UNKNOWN_TARGET); // the file's field shows the error
      }
    );
    return () => {
      isCanceled = true;
    };
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- the result depends on the file too
  }, [api, target, fileVersion]);
  return facts;
}
