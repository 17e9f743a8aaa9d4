/** Buttons that move canvas changes into the code or, after confirmation, discard them. */

import { useState, type JSX } from 'react';
import { useCode } from '../code/link.js';
import { useEditor } from '../context.js';
import { useChanges } from './useChanges.js';

export function ChangesButtons({ edits }: { edits: number }): JSX.Element {
  const isLinked = useCode(useEditor().host.code, state => state.isLinked);
  const { write, drop } = useChanges();
  const [confirming, setConfirming] = useState(false);
  if (confirming) {
    return (
      <>
        <button
          type="button"
          className="vgd-button"
          autoFocus
          data-testid="kept-drop-now"
          onClick={drop}
        >
          {edits === 1 ? 'Discard 1 change' : `Discard ${edits} changes`}
        </button>
        <button
          type="button"
          className="vgd-button"
          data-testid="kept-drop-cancel"
          onClick={() => {
            setConfirming(false);
          }}
        >
          Cancel
        </button>
      </>
    );
  }
  return (
    <>
      <button type="button" className="vgd-button" data-testid="kept-write" onClick={write}>
        {isLinked ? 'Move into the code' : 'Copy as code'}
      </button>
      <button
        type="button"
        className="vgd-button"
        data-testid="kept-drop"
        onClick={() => {
          setConfirming(true);
        }}
      >
        Discard
      </button>
    </>
  );
}
