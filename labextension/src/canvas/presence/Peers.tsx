/** Collaborator avatars in the toolbar. A click navigates to that user's location. */

import { useSyncExternalStore, type CSSProperties, type JSX } from 'react';
import type { Peer, Presence } from '../../model/presence.js';
import { useEditor } from '../context.js';

const MOST = 5;

export function Peers(): JSX.Element | null {
  const { host } = useEditor();
  return host.presence ? <List presence={host.presence} /> : null;
}

function List({ presence }: { presence: Presence }): JSX.Element | null {
  const peers = useSyncExternalStore(presence.subscribe, presence.peers);
  if (peers.length === 0) return null;
  return (
    <span className="vgd-peers" role="group" aria-label="Collaborators">
      {peers.slice(0, MOST).map(peer => (
        <Face key={peer.client} peer={peer} />
      ))}
      {peers.length > MOST ? <span className="vgd-peers-more">+{peers.length - MOST}</span> : null}
    </span>
  );
}

function Face({ peer }: { peer: Peer }): JSX.Element {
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
