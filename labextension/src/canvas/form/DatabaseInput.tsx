/** Values for a preview, and below them what the database has; that part comes with the extras. */

import { useEffect, useRef, type JSX } from 'react';
import { useExtras } from '../context.js';
import { TextInput, type InputProps } from './inputs.js';
import { useChoices } from './useChoices.js';
import type { Draft } from './form.js';

export function DatabaseInput(props: InputProps & { readonly draft: Draft }): JSX.Element {
  const { extras, failed } = useExtras();
  const askChoices = useChoices();
  const parent = useRef<HTMLDivElement>(null);
  const newest = useRef({ askChoices, draft: props.draft });
  useEffect(() => {
    newest.current = { askChoices, draft: props.draft };
  });
  useEffect(() => {
    if (!parent.current) return;
    extras?.databaseView(parent.current, {
      ask: async field => (await newest.current.askChoices(field, newest.current.draft)).join('')
    });
  }, [extras]);
  return (
    <>
      <TextInput {...props} />
      <div ref={parent} className="vgd-database">
        {failed}
      </div>
    </>
  );
}
