/** The Browse button of a field that names a file, and the list of files that it opens. */

import { useEffect, useRef, useState, type JSX, type ReactNode } from 'react';
import { isObject, textOf, type Json } from '../../model/entry.js';
import { withPath } from '../../model/opening.js';
import { reasonOf } from '../../model/reason.js';
import { typeOf, type Browse, type Field } from '../../model/schema.js';
import { useEditor } from '../context.js';
import type { Draft } from '../form/form.js';
import { Icon } from '../icons.js';

interface BrowsingProps {
  readonly field: Field;
  readonly values: Draft;
  readonly testId: string;
  readonly onChange: (change: Draft) => void;
  /** The field's own control. */
  readonly children: ReactNode;
}

export function Browsing(props: BrowsingProps): ReactNode {
  const { field, values, testId, onChange, children } = props;
  const { host } = useEditor();
  const [isOpen, setOpen] = useState(false);
  const button = useRef<HTMLButtonElement>(null);
  const { browse } = field;
  if (!browse || !host.capabilities.run) return children;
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

interface Listing {
  readonly folder: string;
  readonly parent: string;
  readonly entries: readonly { name: string; path: string; isFolder: boolean }[];
  readonly more: number;
}

interface FileListProps {
  readonly browse: Browse;
  readonly value: string;
  readonly beside: string;
  readonly onPick: (path: string) => void;
  readonly onClose: () => void;
}

function FileList({ browse, value, beside, onPick, onClose }: FileListProps): JSX.Element {
  const { host } = useEditor();
  const [path, setPath] = useState(value);
  const [search, setSearch] = useState('');
  const [listing, setListing] = useState<Listing | null>(null);
  const [failure, setFailure] = useState('');
  const box = useRef<HTMLDivElement>(null);
  const isLoaded = listing !== null;
  useEffect(() => {
    box.current?.querySelector('input')?.focus(); // which also scrolls the list into view
    if (isLoaded) box.current?.scrollIntoView?.({ block: 'nearest' });
  }, [path, isLoaded]);
  useEffect(() => {
    let isOver = false;
    host.ask('files.list', { path, beside, search }).then(
      answer => {
        if (isOver) return;
        setListing(parseListing(answer));
        setFailure('');
      },
      (error: unknown) => {
        if (!isOver) setFailure(reasonOf(error));
      }
    );
    return () => {
      isOver = true;
    };
  }, [host, path, beside, search]);
  const enter = (folder: string): void => {
    setPath(folder);
    setSearch('');
  };
  const entries = listing?.entries.filter(each => each.isFolder || browse.picks !== 'folder') ?? [];
  const choose = (entry: Listing['entries'][number]): void => {
    (entry.isFolder ? enter : onPick)(entry.path);
  };
  const inFolder = (name: string): string =>
    listing?.folder === '.' ? name : `${listing?.folder.replace(/\/$/, '')}/${name}`;
  const newName = browse.picks === 'new' ? search.trim() || value.split('/').at(-1) : '';
  return (
    <div
      ref={box}
      className="vgd-files"
      role="group"
      aria-label="Files"
      data-testid="files"
      onKeyDown={event => {
        if (event.key !== 'Escape') return;
        event.stopPropagation();
        onClose();
      }}
    >
      <header>
        <button
          type="button"
          className="vgd-tool"
          title="Parent folder"
          aria-label="Parent folder"
          disabled={!listing?.parent}
          onClick={() => {
            enter(listing?.parent ?? '');
          }}
        >
          <Icon name="up" size={13} />
        </button>
        <span title={listing?.folder} data-testid="files-folder">
          {listing?.folder === '.' ? 'This folder' : listing?.folder}
        </span>
        <input
          type="search"
          value={search}
          placeholder={browse.picks === 'new' ? 'Filter, or new name' : 'Filter'}
          aria-label="Filter files"
          onChange={event => {
            setSearch(event.target.value);
          }}
          onKeyDown={event => {
            if (event.key !== 'Enter') return;
            event.preventDefault(); // it would submit the form
            if (newName) onPick(inFolder(newName));
            else if (entries[0]) choose(entries[0]);
          }}
        />
      </header>
      <ul>
        {entries.map(entry => (
          <li key={entry.name}>
            <button
              type="button"
              data-testid={`files-${entry.name}`}
              onClick={() => {
                choose(entry);
              }}
            >
              <Icon name={entry.isFolder ? 'folder' : 'file'} size={13} />
              <span>{entry.name}</span>
            </button>
          </li>
        ))}
      </ul>
      {failure ? (
        <p className="vgd-finding" role="alert">
          {failure}
        </p>
      ) : !listing ? (
        <p>Loading…</p>
      ) : listing.more > 0 ? (
        <p>And {listing.more.toLocaleString('en')} more. Type to filter.</p>
      ) : entries.length === 0 ? (
        <p>{search ? 'No matches.' : 'Nothing to choose here.'}</p>
      ) : null}
      {listing && (newName || browse.picks === 'folder' || browse.picks === 'any') ? (
        <button
          type="button"
          className="vgd-button"
          data-testid="files-here"
          onClick={() => {
            onPick(newName ? inFolder(newName) : listing.folder);
          }}
        >
          {newName ? `Use ${inFolder(newName)}` : 'Use this folder'}
        </button>
      ) : null}
    </div>
  );
}

function parseListing(answer: Json): Listing {
  const { folder, parent, entries, more } = isObject(answer) ? answer : {};
  return {
    folder: textOf(folder),
    parent: textOf(parent),
    entries: (Array.isArray(entries) ? entries : []).filter(isObject).map(entry => ({
      name: textOf(entry['name']),
      path: textOf(entry['path']),
      isFolder: entry['isFolder'] === true
    })),
    more: typeof more === 'number' ? more : 0
  };
}
