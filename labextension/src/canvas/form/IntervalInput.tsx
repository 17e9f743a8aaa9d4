/** An input for a duration in seconds, with a unit selector. */

import { useState, type JSX } from 'react';

const UNITS = [
  ['seconds', 1],
  ['minutes', 60],
  ['hours', 3600],
  ['days', 86_400]
] as const;

export function IntervalInput(props: {
  /** Seconds; empty or no number while it is typed. */
  readonly value: string;
  readonly label: string;
  readonly testId: string;
  readonly onChange: (seconds: number) => void;
}): JSX.Element {
  const { value, label, testId, onChange } = props;
  const seconds = Number(value);
  const [unit, setUnit] = useState<number>(() => {
    const fits = UNITS.toReversed().find(([, size]) => seconds >= size && seconds % size === 0);
    return fits?.[1] ?? 1;
  });
  const [typed, setTyped] = useState<string | null>(null);
  return (
    <div className="vgd-pair">
      <input
        type="text"
        inputMode="decimal"
        aria-label={label}
        data-testid={testId}
        value={typed ?? (Number.isFinite(seconds) ? String(seconds / unit) : value)}
        onChange={event => {
          setTyped(event.target.value);
          const number = Number(event.target.value);
          if (number > 0) onChange(number * unit);
        }}
        onBlur={() => {
          setTyped(null);
        }}
      />
      <select
        aria-label={`Unit for ${label}`}
        data-testid={`${testId}-unit`}
        value={unit}
        onChange={event => {
          const size = Number(event.target.value);
          onChange((seconds / unit) * size);
          setUnit(size);
        }}
      >
        {UNITS.map(([name, size]) => (
          <option key={size} value={size}>
            {name}
          </option>
        ))}
      </select>
    </div>
  );
}
