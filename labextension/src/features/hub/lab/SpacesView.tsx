/** The Spaces panel: items shared with the user, and the user's group spaces. */

import type { JSX } from 'react';
import { ConnectionStatus, Section } from '../../../lab/sidebar/Section.js';
import { useSide } from '../../../lab/sidebar/store.js';
import { GroupSpace } from './GroupSpace.js';
import { HubContext, type Hub } from '../../../lab/spaces.js';
import { SharedBy } from './SharedBy.js';

export function SpacesView({ hub }: { readonly hub: Hub }): JSX.Element {
  const { known, lost, spaces, shared, unfolded } = useSide(hub);
  const groups = spaces.filter(({ name }) => name.startsWith('@'));
  const open = unfolded ?? groups.find(({ name }) => name !== '@shared')?.name;
  return (
    <HubContext.Provider value={hub}>
      <div className="vgd-side vgd-spaces" data-lost={lost !== ''} data-testid="spaces">
        <ConnectionStatus known={known} lost={lost} />
        {known ? (
          <>
            <Section title="Shared with me" count={shared.length} empty={<NothingShared />}>
              {[...new Set(shared.map(({ space }) => space))].map(space => (
                <SharedBy
                  key={space}
                  hub={hub}
                  space={space}
                  shares={shared.filter(share => share.space === space)}
                />
              ))}
            </Section>
            <Section title="Group spaces" count={groups.length} empty={null}>
              {groups.map(space => (
                <GroupSpace key={space.name} hub={hub} space={space} isOpen={space.name === open} />
              ))}
            </Section>
          </>
        ) : null}
      </div>
    </HubContext.Provider>
  );
}

function NothingShared(): JSX.Element {
  return (
    <p className="vgd-side-empty" data-testid="nothing-shared">
      Reports, jobs, deployments, and flows that are shared with you appear here.
    </p>
  );
}
