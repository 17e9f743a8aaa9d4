/**
 * A write-only input for a secret. Done sends it to the kernel or server, and the flow stores only
 * a marker that it is set.
 */

import type { ChangeEvent, JSX } from 'react';
import { secretsSet } from '../../model/secrets.js';
import { useForm } from './form.js';

export function SecretInput(props: {
  readonly name: string;
  readonly title: string;
  readonly testId: string;
  readonly id?: string;
}): JSX.Element {
  const { name, title, testId, id } = props;
  const { entry, secrets, setSecret } = useForm();
  const typed = secrets.get(name);
  const set = secretsSet(entry).includes(name);
  const isSaved = set && typed === undefined;
  const Field = name.endsWith('data') ? 'textarea' : 'input'; // certificates have lines
  return (
    <span className="vgd-secret" data-set={set}>
      <Field
        id={id}
        {...(name.endsWith('data') ? { rows: 3, className: 'vgd-mono' } : { type: 'password' })}
        autoComplete="new-password"
        spellCheck={false}
        value={typed ?? ''}
        placeholder={isSaved ? '•••••••• (saved)' : ''}
        aria-label={`${title}${isSaved ? ', saved; type to replace it' : ''}`}
        disabled={name === ''}
        data-testid={testId}
        onChange={(event: ChangeEvent<HTMLInputElement & HTMLTextAreaElement>) => {
          // an emptied field of a new secret changes nothing
          setSecret(name, event.target.value === '' && !set ? undefined : event.target.value);
        }}
      />
      {isSaved ? (
        <button
          type="button"
          className="vgd-link"
          data-testid={`${testId}-clear`}
          onClick={() => {
            setSecret(name, '');
          }}
        >
          remove
        </button>
      ) : null}
      {set && typed === '' ? (
        <button
          type="button"
          className="vgd-link"
          onClick={() => {
            setSecret(name, undefined);
          }}
        >
          keep
        </button>
      ) : null}
    </span>
  );
}
