/** The placement form fields, for a deployment, tab, group or node. */

import { useEffect, useState, type JSX, type ReactNode } from 'react';
import { textOf, typedText, type JsonObject } from '../../../model/entry.js';
import {
  OFFLINE_BEHAVIORS,
  WHEN_ALONE,
  amountOf,
  checkPlacement,
  replaced
} from '../model/placement.js';
import { useEditor } from '../../../canvas/context.js';
import { ChoiceRow, PairsRow, TextRow } from '../../../canvas/form/rows.js';

interface FieldsProps {
  readonly value: JsonObject;
  readonly onChange: (value: JsonObject) => void;
  /** Fields that only tabs, groups and nodes have; shown between Resources and Replicas. */
  readonly children?: ReactNode;
}

export function PlacementFields({ value, onChange, children }: FieldsProps): JSX.Element {
  const labels = useLabels();
  const findings = checkPlacement(value);
  const rules = Object.entries(WHEN_ALONE);
  const rule = textOf(value['when_alone']);
  const set = (change: JsonObject): void => {
    onChange(replaced(value, change));
  };
  return (
    <>
      <PairsRow
        title="Worker labels"
        about="The worker must have all of these labels, such as site = plant-1."
        testId="placement-labels"
        value={value['labels']}
        known={labels}
        finding={findings.get('labels')}
        onChange={next => {
          set({ labels: next });
        }}
      />
      <ChoiceRow
        title="Run on"
        testId="placement-each"
        value={typeof value['each'] === 'boolean' ? String(value['each']) : ''}
        choices={[
          ['', 'Automatic'],
          ['false', 'Any matching worker'],
          ['true', 'Every matching device']
        ]}
        onChange={text => {
          set({ each: text && text === 'true' });
        }}
      />
      <PairsRow
        title="Resources"
        about="Resources to reserve on the worker, such as GPU = 1."
        testId="placement-resources"
        value={value['resources']}
        finding={findings.get('resources')}
        onChange={next => {
          const amounts = Object.entries(next).map(([key, text]) => [
            key,
            amountOf(typedText(text))
          ]);
          set({ resources: Object.fromEntries(amounts) as JsonObject });
        }}
      />
      {children}
      <TextRow
        title="Replicas"
        testId="placement-replicas"
        type="number"
        value={typedText(value['replicas'])}
        description="Messages are distributed across the replicas. Default: inherited, or 1."
        finding={findings.get('replicas')}
        onChange={text => {
          set({ replicas: amountOf(text) });
        }}
      />
      <TextRow
        title="Partition key"
        testId="placement-partition_key"
        value={textOf(value['partition_key'])}
        description="Messages with the same value for this property, such as topic, go to the same replica. Default: round robin."
        onChange={text => {
          set({ partition_key: text });
        }}
      />
      <ChoiceRow
        title="Offline behavior"
        testId="placement-when_alone"
        value={rules.find(([, words]) => words === rule)?.[0] ?? rule}
        choices={OFFLINE_BEHAVIORS}
        description="What happens when no server is reachable. Automatic inherits the setting, or runs offline if only one machine has the required labels."
        onChange={text => {
          set({ when_alone: text });
        }}
      />
    </>
  );
}

/** The labels of the connected workers; empty if the host has no workers. */
function useLabels(): readonly (readonly [string, string])[] {
  const { placing } = useEditor().host;
  const [labels, setLabels] = useState<readonly (readonly [string, string])[]>([]);
  useEffect(() => {
    let isCanceled = false;
    placing?.labels().then(
      workerLabels => {
        if (!isCanceled) setLabels(workerLabels);
      },
      () => undefined // labels can still be typed
    );
    return () => {
      isCanceled = true;
    };
  }, [placing]);
  return labels;
}
