/** The files of a group's space, a folder at a time. */

import { useCallback, useState, type JSX } from 'react';
import { Icon } from '../../canvas/icons.js';
import { isObject, textOf } from '../../model/entry.js';
import { momentText } from '../../model/moment.js';
import { useRepeated } from '../sidebar/useRepeated.js';
import type { SpaceProps } from './stores.js';

interface Listing {
  readonly folder: string;
  readonly files: readonly Readonly<Record<string, unknown>>[];
  readonly leftOut: number;
}

export function GroupFiles({ hub, space }: SpaceProps): JSX.Element {
  const { name, permissions } = space;
  const [folder, setFolder] = useState('');
  const [listing, setListing] = useState<Listing | null>(null);
  const look = useCallback(async () => {
    const query = { folder, no_track_activity: '1' };
    const answer = await hub.home.inSpace(name).request('GET', ['files'], undefined, query);
    const { files, left_out: leftOut } = isObject(answer) ? answer : {};
    return () => {
      const rows = Array.isArray(files) ? files.filter(isObject) : [];
      setListing({ folder, files: rows, leftOut: Number(leftOut) });
    };
  }, [hub, name, folder]);
  const failure = useRepeated(hub, look, true);
  const shown = listing?.folder === folder ? listing : null;
  const open = (path: string, isFolder: boolean): void => {
    if (isFolder) setFolder(path);
    else hub.desk.openFile(name, path);
  };
  return (
    <div data-testid="group-files">
      <ul>
        {folder ? (
          <li>
            <button
              type="button"
              className="vgd-space-row"
              aria-label={`Leave the folder ${folder}`}
              data-testid="folder-up"
              onClick={() => {
                setFolder(folder.split('/').slice(0, -1).join('/'));
              }}
            >
              <Icon name="left" size={13} />
              <span className="vgd-side-name">{folder}</span>
            </button>
          </li>
        ) : null}
        {shown?.files.map(file => {
          const path = textOf(file['path']);
          const isFolder = file['is_folder'] === true;
          return (
            <li key={path}>
              <button
                type="button"
                className="vgd-space-row"
                title={`Open ${path}`}
                data-testid={`file-${path}`}
                onClick={() => {
                  open(path, isFolder);
                }}
              >
                <Icon name={isFolder ? 'folder' : iconOf(path)} size={13} />
                <span className="vgd-space-file">{path.split('/').at(-1)}</span>
                <span className="vgd-side-figure">
                  {momentText(Number(file['modified']) * 1000)}
                </span>
              </button>
            </li>
          );
        })}
      </ul>
      {failure ? <p className="vgd-side-reason">{failure}</p> : null}
      {shown?.leftOut ? (
        <p className="vgd-side-empty">{shown.leftOut} more are not listed.</p>
      ) : null}
      {shown?.files.length === 0 ? (
        <p className="vgd-side-empty">
          No files here.
          {permissions.has('jobs:change')
            ? ' Choose “Copy to a Group …” in the context menu of a file of yours.'
            : ''}
        </p>
      ) : null}
      {shown || failure ? null : <p className="vgd-side-empty">Loading…</p>}
    </div>
  );
}

function iconOf(path: string): 'notebook' | 'graph' | 'file' {
  if (path.endsWith('.ipynb')) return 'notebook';
  return path.endsWith('.flow.json') ? 'graph' : 'file';
}
