/** The Access page of a deployment: what its sandbox can read, write and connect to. */

import type { JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { Facts } from '../../../lab/sidebar/Facts.js';
import { accessLines } from '../../../model/access.js';

export function Access({ sandbox }: { readonly sandbox: Rest.Sandbox }): JSX.Element {
  return (
    <div data-testid="access">
      <Facts facts={accessLines(sandbox)} />
      {sandbox.notes.map(note => (
        <p key={note}>{note}</p>
      ))}
    </div>
  );
}
