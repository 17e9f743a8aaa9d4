/** Mounts the lazily loaded editor for per-device variables and secrets. */

import { useEffect, useRef, type JSX } from 'react';
import { useExtras } from '../../../canvas/context.js';
import type { JsonObject } from '../../../model/entry.js';
import type { DeploymentExtras } from './extras.js';

export function DeviceValues(props: {
  readonly onChange: (fields: JsonObject | null) => void;
}): JSX.Element {
  const { onChange } = props;
  const { extras, failed } = useExtras();
  const parent = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (parent.current) (extras as DeploymentExtras | null)?.deviceValues(parent.current, onChange);
    return () => {
      onChange({});
    };
  }, [extras, onChange]);
  return (
    <div ref={parent} className="vgd-field vgd-device-values">
      {failed}
    </div>
  );
}
