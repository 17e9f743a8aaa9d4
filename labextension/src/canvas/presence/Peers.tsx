/** Collaborator avatars in the toolbar. A click navigates to that user's location. */

import { useSyncExternalStore, type CSSProperties, type JSX } from 'react';
import type { Peer, Presence } from '../../model/presence.js';
import { useEditor } from '../context.js';

const MAX_AVATARS = 5;

export function Peers(): JSX.Element | null {
  const { host } = useEditor();
  return host.presence ? <List presence={host.presence} /> : null;
}

function List({ presence }: { presence: Presence }): JSX.Element | null {
  const peers = useSyncExternalStore(presence.subscribe, presence.peers);
  if (peers.length === 0) return null;
  return (
    <span className="vgd-peers" role="group" aria-label="Collaborators">
      {peers.slice(0, MAX_AVATARS).map(peer => (
        <Avatar key={peer.client} peer={peer} />
      ))}
      {peers.length > MAX_AVATARS ? (
        <span className="vgd-peers-more">+{peers.length - MAX_AVATARS}</span>
      ) : null}
    </span>
  );
}

function Avatar({ peer }: { peer: Peer }): JSX.Element {
  const { ui, actions } = useEditor();
  const [first] = peer.editing ? [peer.editing] : peer.selected;
  return (
    <button
      type="button"
      className="vgd-peer"
      data-testid="peer"
      title={`Go to ${peer.name}`}
      aria-label={`Go to ${peer.name}`}
      style={{ '--vgd-peer': peer.color } as CSSProperties}
      onClick={() => {
        if (first) actions.reveal(first);
        else if (peer.tab) ui.set({ tab: peer.tab });
      }}
    >
      {initials(peer.name)}
    </button>
  );
}

function initials(name: string): string {
  const words = name.split(/\s+/).filter(Boolean);
  const [first = '?'] = words;
  const last = words.length > 1 ? (words.at(-1) ?? '') : '';
  return (first.charAt(0) + last.charAt(0)).toUpperCase();
}
