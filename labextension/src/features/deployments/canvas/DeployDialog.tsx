/** Deploys the flow at once or step by step, to workers that are chosen by what they are. */

import { useEffect, useState, type JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { granting } from '../../../model/reach.js';
import { ReachSection } from '../../../canvas/dialog/ReachSection.js';
import { useAnswer } from '../../../canvas/watch/asking.js';
import type { JsonObject } from '../../../model/entry.js';
import { checkPlacement } from '../model/placement.js';
import { reasonOf } from '../../../model/reason.js';
import { AT_ONCE, checkRollout, planOf } from '../model/rollout.js';
import { useEditor } from '../../../canvas/context.js';
import { deployChecked } from './deploying.js';
import { PlacementFields } from './PlacementFields.js';
import { RolloutFields } from './RolloutFields.js';
import { ChoiceRow } from '../../../canvas/form/rows.js';
import type { Placing } from '../../../canvas/host.js';
import { Dialog } from '../../../canvas/dialog/Dialog.js';

export function DeployDialog({ placing }: { readonly placing: Placing }): JSX.Element {
  const { ui, scope, live } = useEditor();
  /** Null until the server has told what holds now. */
  const [placement, setPlacement] = useState<JsonObject | null>(null);
  const [rollout, setRollout] = useState(AT_ONCE);
  const [groups, setGroups] = useState<readonly string[]>([]);
  const [space, setSpace] = useState<string>();
  /** The switch and the grants, as far as the user has changed them. */
  const [access, setAccess] = useState<{ sandbox?: boolean; grants?: Rest.Grants }>({});
  const changes = access as JsonObject;
  const answer = useAnswer(
    'hosting.reach',
    space === undefined ? changes : { ...changes, space },
    0
  );
  const reach = answer.value as Rest.Reach | null;
  useEffect(() => {
    let over = false;
    placing.spaces?.().then(
      spaces => {
        if (over || spaces.groups.length === 0) return;
        setGroups(spaces.groups);
        setSpace(spaces.space);
      },
      () => undefined // then it goes where it went before
    );
    Promise.resolve(placing.placement()).then(
      present => {
        if (!over) setPlacement(present);
      },
      (error: unknown) => {
        live.say('error', reasonOf(error));
      }
    );
    return () => {
      over = true;
    };
  }, [placing, live]);
  const close = (): void => {
    ui.set({ dialog: null });
  };
  return (
    <Dialog
      title="Deploy"
      testId="deploy-dialog"
      onClose={close}
      foot={
        <>
          <button type="button" className="vgd-button" onClick={close}>
            Cancel
          </button>
          <button
            type="button"
            className="vgd-button vgd-button-primary"
            disabled={
              placement === null ||
              checkPlacement(placement).size > 0 ||
              checkRollout(rollout) !== undefined
            }
            data-testid="deploy-now"
            onClick={() => {
              close();
              deployChecked(scope(), () => {
                if (placement) placing.deploy(placement, planOf(rollout), space, changes);
              });
            }}
          >
            Deploy
          </button>
        </>
      }
    >
      {space === undefined ? null : (
        <ChoiceRow
          title="Space"
          testId="deploy-space"
          value={space}
          choices={[['', 'your own'], ...groups.map(group => [group, group] as const)]}
          description="In a group’s space its members see it, and it uses their files and secrets."
          onChange={chosen => {
            setSpace(chosen);
            setAccess({});
          }}
        />
      )}
      <ReachSection
        reach={reach}
        problem={answer.reason}
        chosen={access.sandbox}
        title="Run in a sandbox"
        onSwitch={sandbox => {
          setAccess({ sandbox });
        }}
        onGrant={refusal => {
          setAccess({ ...access, grants: granting(reach?.sandbox.grants ?? {}, refusal) });
        }}
      />
      <RolloutFields value={rollout} onChange={setRollout} />
      <p className="vgd-description vgd-form-intro">
        The placement below applies to the whole flow, now and when it is deployed again. Tabs,
        groups and nodes have their own settings, under “Placement” in their forms.
      </p>
      {placement ? <PlacementFields value={placement} onChange={setPlacement} /> : null}
    </Dialog>
  );
}
