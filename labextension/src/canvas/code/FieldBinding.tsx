/** Shows the name and value of the Python expression that a field comes from. */

import type { JSX } from 'react';
import { useEditor } from '../context.js';
import { useForm } from '../form/form.js';
import { useCode } from './link.js';

export function FieldBinding({ field }: { field: string }): JSX.Element | null {
  const { entry } = useForm();
  const binding = useCode(useEditor().host.code, state => state.bindings[entry.id]?.[field]);
  if (!binding) return null;
  const { expression, value } = binding;
  return (
    <p className="vgd-binding" data-testid={`binding-${field}`} title={`${expression} = ${value}`}>
      From Python: <code>{expression}</code> = <code>{value}</code>
    </p>
  );
}
