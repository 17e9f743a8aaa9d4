/** The Browse button of a field that names a file, and the list of files that it opens. */

import { useEffect, useRef, useState, type JSX, type ReactNode } from 'react';
import { textOf } from '../../model/entry.js';
import { withPath } from '../../model/fileOpeners.js';
import { typeOf, type Field } from '../../model/schema.js';
import { useEditor, useExtras } from '../context.js';
import type { FileListOptions } from '../extras.js';
import type { Draft } from '../form/form.js';

interface BrowseFieldProps {
  readonly field: Field;
  readonly values: Draft;
  readonly testId: string;
  readonly onChange: (change: Draft) => void;
  /** The field's own control. */
  readonly children: ReactNode;
}

export function BrowseField(props: BrowseFieldProps): ReactNode {
  const { field, values, testId, onChange, children } = props;
  const { host } = useEditor();
  const [isOpen, setOpen] = useState(false);
  const button = useRef<HTMLButtonElement>(null);
  const { browse } = field;
  if (!browse || !(host.capabilities.files ?? host.capabilities.run)) return children;
  const isPath = !browse.many && (field.kind !== 'typed' || typeOf(field, values) === 'str');
  const close = (): void => {
    setOpen(false);
    button.current?.focus();
  };
  return (
    <>
      <div className="vgd-browsing">
        <div>{children}</div>
        <button
          ref={button}
          type="button"
          className="vgd-button"
          aria-label={`Browse for ${field.title}`}
          aria-expanded={isOpen}
          data-testid={`${testId}-browse`}
          onClick={() => {
            setOpen(!isOpen);
          }}
        >
          Browse
        </button>
      </div>
      {isOpen ? (
        <FileList
          browse={browse}
          value={isPath ? textOf(values[field.key]) : ''}
          beside={textOf(values[browse.beside])}
          onClose={close}
          onPick={path => {
            onChange(withPath(field, values[field.key], path));
            close();
          }}
        />
      ) : null}
    </>
  );
}

function FileList(props: Omit<FileListOptions, 'ask'>): JSX.Element {
  const { host } = useEditor();
  const { extras, failed } = useExtras();
  const box = useRef<HTMLDivElement>(null);
  const latest = useRef(props);
  latest.current = props;
  useEffect(() => {
    if (!box.current) return;
    extras?.fileList(box.current, {
      ...latest.current,
      ask: args => host.ask('files.list', args),
      onPick: path => {
        latest.current.onPick(path);
      }
    });
  }, [extras, host]);
  return (
    <div className="vgd-files" role="group" aria-label="Files">
      {extras ? null : <p>{failed || 'Loading…'}</p>}
      <div ref={box} />
    </div>
  );
}
