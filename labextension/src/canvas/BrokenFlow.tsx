/** Replaces the canvas when a file is not a valid flow. Shows the error and an editor link. */

import type { JSX } from 'react';
import { parseEntries } from '../model/parse.js';
import type { Host } from './host.js';
import { reasonOf } from '../model/reason.js';

export function BrokenFlow(props: { text: string; host: Host; dark: boolean }): JSX.Element {
  return (
    <div
      className="vgd-editor vgd-broken"
      data-theme={props.dark ? 'dark' : 'light'}
      role="alert"
      data-testid="broken-flow"
    >
      <h2>This file is not a valid flow</h2>
      <pre>{whyBroken(props.text)}</pre>
      <p>The file is unchanged, and saving will not modify it.</p>
      {props.host.openAsText ? (
        <button
          type="button"
          className="vgd-button vgd-button-primary"
          data-testid="open-as-text"
          onClick={() => props.host.openAsText?.()}
        >
          Open in text editor
        </button>
      ) : null}
    </div>
  );
}

function whyBroken(text: string): string {
  try {
    parseEntries(text);
    return 'The file has been fixed. Reopen it.';
  } catch (error) {
    return reasonOf(error);
  }
}
