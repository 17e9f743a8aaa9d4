/** A group's space in the sidebar: its jobs, deployments and files. */

import { useCallback, useState, type JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { Icon } from '../../../canvas/icons.js';
import { ClusterContext, DeploymentItem } from '../../deployments/lab/api.js';
import { JobsView } from '../../jobs/lab/api.js';
import { Pages } from '../../../lab/sidebar/Pages.js';
import { ConnectionStatus } from '../../../lab/sidebar/Section.js';
import { useSide } from '../../../lab/sidebar/store.js';
import { useDeploymentsOf, useJobsOf } from './stores.js';
import { momentText } from '../../../model/time.js';
import { usePolling } from '../../../lab/sidebar/usePolling.js';
import type { Hub } from '../../../lab/spaces.js';
import type { Space } from '../../../model/spaces.js';

interface SpaceProps {
  readonly hub: Hub;
  readonly space: Space;
}

export function GroupSpace(props: SpaceProps & { readonly isOpen: boolean }): JSX.Element {
  const { hub, space, isOpen } = props;
  const { name } = space;
  return (
    <li className="vgd-side-item vgd-group-space" data-testid={`space-${name}`}>
      <button
        type="button"
        className="vgd-side-head"
        aria-expanded={isOpen}
        data-testid={`space-${name}-open`}
        onClick={() => {
          hub.unfold(isOpen ? '' : name);
        }}
      >
        <Icon name={isOpen ? 'down' : 'right'} size={12} />
        <span className="vgd-side-name">{name}</span>
        <span className="vgd-side-figure">{name === '@shared' ? 'everyone' : ''}</span>
      </button>
      {isOpen ? (
        <Pages
          of={name}
          pages={[
            ['jobs', 'Jobs', () => <Jobs hub={hub} space={space} />],
            ['deployments', 'Deployments', () => <Deployments hub={hub} space={space} />],
            ['files', 'Files', () => <GroupFiles hub={hub} space={space} />]
          ]}
        />
      ) : null}
    </li>
  );
}

function Jobs({ hub, space }: SpaceProps): JSX.Element {
  return <JobsView store={useJobsOf(hub, space.name)} />;
}

function Deployments({ hub, space }: SpaceProps): JSX.Element {
  const store = useDeploymentsOf(hub, space.name);
  const { known, lost, deployments } = useSide(store);
  return (
    <ClusterContext.Provider value={store}>
      <ConnectionStatus known={known} lost={lost} />
      <ul>
        {deployments.map(deployment => (
          <DeploymentItem key={deployment.name} deployment={deployment} />
        ))}
      </ul>
      {known && deployments.length === 0 ? (
        <p className="vgd-side-empty">
          No flows are deployed here.
          {space.permissions.has('deployments:change')
            ? ' To deploy one, choose this space in “Deploy with options…” on the canvas.'
            : ''}
        </p>
      ) : null}
    </ClusterContext.Provider>
  );
}

// The files of a group's space, a folder at a time.

type Listing = Rest.Responses['listFiles'] & { readonly folder: string };

function GroupFiles({ hub, space }: SpaceProps): JSX.Element {
  const { name, permissions } = space;
  const [folder, setFolder] = useState('');
  const [listing, setListing] = useState<Listing | null>(null);
  const poll = useCallback(async () => {
    const query = { folder, no_track_activity: '1' };
    const answer = await hub.home.inSpace(name).request('GET', ['files'], undefined, query);
    return () => {
      setListing({ folder, ...(answer as Rest.Responses['listFiles']) });
    };
  }, [hub, name, folder]);
  const failure = usePolling(hub, poll, true);
  const shown = listing?.folder === folder ? listing : null;
  const open = (path: string, isFolder: boolean): void => {
    if (isFolder) setFolder(path);
    else hub.actions.openFile(name, path);
  };
  return (
    <div data-testid="group-files">
      <ul>
        {folder ? (
          <li>
            <button
              type="button"
              className="vgd-space-row"
              aria-label={`Go up from ${folder}`}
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
          const { path, is_folder: isFolder } = file;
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
                <span className="vgd-side-figure">{momentText(file.modified * 1000)}</span>
              </button>
            </li>
          );
        })}
      </ul>
      {failure ? <p className="vgd-side-reason">{failure}</p> : null}
      {shown?.left_out ? <p className="vgd-side-empty">{shown.left_out} more not shown.</p> : null}
      {shown?.files.length === 0 ? (
        <p className="vgd-side-empty">
          No files here.
          {permissions.has('jobs:change')
            ? ' To add one, right-click it in the file browser and choose “Copy to Group…”.'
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
