/** Lists the busiest and the degraded links, which helps when there are too many to draw. */

import type { JSX } from 'react';
import { shortName, type MeshSnapshot } from '../model/mesh.js';
import { notableLinks } from '../model/meshLayout.js';
import { Section } from '../../../lab/sidebar/Section.js';
import { linkText } from './format.js';

const MAX_LINKS = 8;

export function NotableLinks(props: {
  readonly snapshot: MeshSnapshot;
  readonly choose: (id: string) => void;
}): JSX.Element | null {
  const { snapshot, choose } = props;
  const names = new Map(snapshot.machines.map(machine => [machine.id, shortName(machine)]));
  const links = notableLinks(snapshot.links);
  if (links.length === 0) return null;
  return (
    <Section title="Busy or degraded links" count={links.length} empty={null}>
      {links.slice(0, MAX_LINKS).map(link => (
        <li
          key={`${link.source} ${link.target}`}
          data-state={link.state === 'up' ? 'alive' : link.state}
        >
          <button
            type="button"
            className="vgd-mesh-row vgd-mesh-link"
            onClick={() => {
              choose(link.source);
            }}
          >
            <i className="vgd-side-dot" />
            <span className="vgd-side-name">
              {names.get(link.source)} – {names.get(link.target)}
            </span>
            <span className="vgd-side-figure">{linkText(link)}</span>
          </button>
        </li>
      ))}
    </Section>
  );
}
