/** A node's code field, with diagnostics and completion from messages seen at run time. */

import { useMemo, type JSX } from 'react';
import { completionsAt } from '../../model/completion.js';
import { typedText, type Entry } from '../../model/entry.js';
import type { ProblemNote } from '../../model/frames.js';
import { useEditor, useLive } from '../context.js';
import type { CodeProblem } from '../extras.js';
import { CodeText, lineIn } from './CodeText.js';
import type { InputProps } from './inputs.js';
import { messagesSeen, useArrived } from './sampleMessages.js';

export interface CodeInputProps extends InputProps {
  readonly language: string;
  /** The field's name in the entry, used to match the node's problems. */
  readonly field: string;
  readonly entry: Entry;
  /** Overrides the language used for completion, such as `mustache`. */
  readonly complete?: string;
}

export function CodeInput(props: CodeInputProps): JSX.Element {
  const { id, describedBy, testId, language, field, entry, onChange } = props;
  const { live, store } = useEditor();
  const notes = useLive(live, view => view.problemsOf(entry.id));
  const arrived = useArrived(entry.id);
  return (
    <CodeText
      {...{ id, describedBy, testId, language, onChange }}
      text={typedText(props.value)}
      label={language ? `${language} code` : 'Code'}
      problems={useMemo(() => problemsIn(notes, field), [notes, field])}
      complete={before => {
        const seen = [arrived.current, ...messagesSeen(live, entry, store.getSnapshot().entries)];
        return completionsAt(before, props.complete || language, seen);
      }}
    />
  );
}

/** A field's problems, each at the line that its text names or else at line 1. */
function problemsIn(notes: readonly ProblemNote[], field: string): CodeProblem[] {
  return notes
    .filter(note => note.field === field)
    .map(({ text, severity }) => ({ line: lineIn(text), text, severity }));
}
