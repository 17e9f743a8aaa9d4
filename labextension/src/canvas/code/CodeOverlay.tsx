/** Links the selection to the notebook's code, and asks the questions that an edit raises. */

import { useEffect, type JSX } from 'react';
import { isPlaced, tabOf } from '../../model/entry.js';
import { useEditor } from '../context.js';
import { Dialog } from '../dialog/Dialog.js';
import { useCode, type CodeChoice, type CodeLink } from './link.js';

interface CodeOverlayProps {
  readonly code: CodeLink;
  readonly selected: ReadonlySet<string>;
}

export function CodeOverlay({ code, selected }: CodeOverlayProps): JSX.Element {
  const { actions, host, scope, ui } = useEditor();
  const choice = useCode(code, state => state.choice);
  const isPending = useCode(code, state => state.isPending);
  const atCursor = useCode(code, state => state.atCursor[0]);
  useEffect(() => {
    code.highlight(selected);
    return () => {
      code.highlight(new Set());
    };
  }, [code, selected]);
  const [firstSelected = ''] = selected;
  const current = ui.panel === 'form' ? (ui.editing ?? '') : firstSelected;
  const call = useCode(code, state => state.calls[current]); // a new node gets its call later
  const isDocked = host.docking?.isDocked === true;
  useEffect(() => {
    // under a cell, scrolling would move the canvas away from the pointer
    if (isDocked && call) code.reveal(current);
  }, [code, current, call, isDocked]);
  useEffect(() => {
    const { snapshot, graph } = scope();
    const { tab } = scope().ui;
    const entry = snapshot.byId.get(atCursor ?? '');
    if (entry && isPlaced(entry) && tabOf(entry) === tab) {
      graph.select(code.state().atCursor);
      actions.view.include(tab, { x: Number(entry['x']), y: Number(entry['y']) });
    }
  }, [actions, atCursor, code, scope]);
  if (choice) return <ChoiceDialog choice={choice} />;
  return <div className="vgd-code-progress" data-testid="code-progress" aria-busy={isPending} />;
}

function ChoiceDialog({ choice }: { choice: CodeChoice }): JSX.Element {
  const cancel = (): void => {
    choice.answer(null);
  };
  return (
    <Dialog
      title="How should the code change?"
      testId="code-choice"
      onClose={cancel}
      foot={
        <button type="button" className="vgd-button" onClick={cancel}>
          Cancel
        </button>
      }
    >
      <p className="vgd-code-question">{choice.question}</p>
      {choice.options.map(({ value, label }, index) => (
        <button
          key={value}
          type="button"
          className="vgd-button vgd-code-option"
          data-testid={`code-choice-${value}`}
          data-autofocus={index === 0 ? '' : undefined}
          onClick={() => {
            choice.answer(value);
          }}
        >
          {label}
        </button>
      ))}
    </Dialog>
  );
}
