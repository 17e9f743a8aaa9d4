/**
 * The bar beside a notebook canvas's tabs that counts its canvas changes and offers actions. When
 * space is short (`style/kept.css`), the actions move into a dropdown.
 */

import { useState, type JSX } from 'react';
import type { ChangesFrame } from '../../model/frames.js';
import { useEditor, useLive } from '../context.js';
import { Icon } from '../icons.js';
import { ChangesButtons } from './ChangesButtons.js';
import { useChanges } from './useChanges.js';

export function ChangesBar(): JSX.Element | null {
  const { live } = useEditor();
  const changes = useLive(live, store => store.kept(), 'kept');
  const [hidden, setHidden] = useState<string | null>(null);
  if (!changes || (changes.edits === 0 && !changes.missing)) return null;
  const about = changes.missing || changes.key;
  if (!changes.choices && (hidden === about || isClosed(about))) return null;
  const onClose = (): void => {
    close(about);
    setHidden(about);
  };
  return <Line key={about} kept={changes} onClose={onClose} />;
}

function Line({
  kept: changes,
  onClose
}: {
  kept: ChangesFrame;
  onClose: () => void;
}): JSX.Element {
  const { edits, missing, choices, needsRun } = changes;
  const { show, choose } = useChanges();
  const [isOpen, setIsOpen] = useState(choices !== null);
  const text = (choices ? 'Which changes belong to this notebook?' : missing) || (
    <>
      {edits === 1 ? '1' : `${edits}`}
      <span className="vgd-kept-where"> canvas</span> {edits === 1 ? 'change' : 'changes'}
    </>
  );
  return (
    <div
      className="vgd-kept"
      role="group"
      aria-label="Canvas changes"
      title={needsRun ? 'To store them in the notebook, run the cell again and save.' : undefined}
      data-testid="kept"
      data-missing={missing !== ''}
      data-open={isOpen}
      onBlur={event => {
        if (!event.currentTarget.contains(event.relatedTarget)) setIsOpen(false);
      }}
      onKeyDown={event => {
        if (event.key !== 'Escape' || !isOpen) return;
        event.stopPropagation();
        setIsOpen(false);
      }}
    >
      <span data-testid="kept-text">{text}</span>
      <button
        type="button"
        aria-expanded={isOpen}
        data-testid="kept-open"
        onClick={() => {
          setIsOpen(!isOpen);
        }}
      >
        <span>{text}</span>
        <Icon name="down" size={12} />
      </button>
      <div className="vgd-kept-actions">
        {missing ? <p>{missing}</p> : null}
        {choices?.map(source => (
          <button
            key={source}
            type="button"
            data-testid="kept-use"
            onClick={() => {
              choose(source);
            }}
          >
            Use changes from {source}
          </button>
        ))}
        {edits > 0 && !choices ? (
          <>
            <button type="button" data-testid="kept-show" onClick={show}>
              Show
            </button>
            <ChangesButtons edits={edits} />
          </>
        ) : null}
        {choices ? (
          <button
            type="button"
            data-testid="kept-use-none"
            onClick={() => {
              choose(null);
            }}
          >
            Use code only
          </button>
        ) : (
          <button
            type="button"
            className="vgd-kept-close"
            title="Hide until the page is reloaded"
            data-testid="kept-close"
            onClick={onClose}
          >
            <Icon name="close" size={11} />
            <span>Hide</span>
          </button>
        )}
      </div>
    </div>
  );
}

const CLOSED = 'vgd.kept-closed ';

function isClosed(about: string): boolean {
  try {
    return sessionStorage.getItem(CLOSED + about) !== null;
  } catch {
    return false; // no storage: hidden only while this canvas is shown
  }
}

function close(about: string): void {
  try {
    sessionStorage.setItem(CLOSED + about, '');
  } catch {
    // likewise
  }
}
