/** Buttons that write canvas changes to the cell or, after confirmation, discard them. */

import { useState, type JSX } from 'react';
import { useKept } from './useKept.js';

export function KeptButtons({ edits }: { edits: number }): JSX.Element {
  const { write, drop } = useKept();
  const [asks, setAsks] = useState(false);
  if (asks) {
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
            setAsks(false);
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
        Write to cell
      </button>
      <button
        type="button"
        className="vgd-button"
        data-testid="kept-drop"
        onClick={() => {
          setAsks(true);
        }}
      >
        Discard
      </button>
    </>
  );
}
