/** Shows a cell's new source for copying, when the canvas cannot edit the notebook. */

import { useState, type JSX } from 'react';
import { useEditor } from '../context.js';
import { Dialog } from '../dialog/Dialog.js';

export function CellDialog({ source }: { source: string }): JSX.Element {
  const { ui } = useEditor();
  const [note, setNote] = useState('');
  const close = (): void => {
    ui.set({ dialog: null });
  };
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(source);
      setNote('Copied.');
    } catch {
      setNote('The browser blocked clipboard access. Select the text and press Ctrl+C.');
    }
  };
  return (
    <Dialog
      title="Updated cell code"
      testId="cell-source"
      onClose={close}
      foot={
        <>
          <span className="vgd-note-line" role="status">
            {note}
          </span>
          <button type="button" className="vgd-button" onClick={close}>
            Close
          </button>
          <button
            type="button"
            className="vgd-button vgd-button-primary"
            data-testid="cell-source-copy"
            onClick={() => {
              void copy();
            }}
          >
            Copy
          </button>
        </>
      }
    >
      <p className="vgd-description vgd-form-intro">
        The canvas cannot edit the notebook in this environment. Replace the code in the cell with
        this text, then run the cell. Your canvas changes are preserved until then.
      </p>
      <textarea
        className="vgd-mono vgd-export-text"
        readOnly
        rows={14}
        wrap="off"
        aria-label="New cell source"
        data-testid="cell-source-text"
        value={source}
        onFocus={event => {
          event.currentTarget.select();
        }}
      />
    </Dialog>
  );
}
