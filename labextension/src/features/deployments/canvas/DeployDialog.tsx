/** The Deploy dialog: a name, with sandbox, rollout and placement under Advanced. */

import { useEffect, useState, type JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { withGrant } from '../../../model/access.js';
import { AccessSection } from '../../../canvas/dialog/AccessSection.js';
import { useAnswer } from '../../../canvas/watch/requests.js';
import type { JsonObject } from '../../../model/entry.js';
import { checkPlacement, placementIn } from '../model/placement.js';
import { reasonOf } from '../../../model/reason.js';
import {
  AT_ONCE,
  checkRollout,
  planOf,
  strategiesFor,
  type RolloutDraft
} from '../model/rollout.js';
import { useEditor } from '../../../canvas/context.js';
import { deployChecked } from './deployChecks.js';
import { DeviceValues } from './DeviceValues.js';
import { PlacementFields } from './PlacementFields.js';
import { RolloutFields } from './RolloutFields.js';
import { checkName, suggestedName } from '../model/deploymentName.js';
import { Section } from '../../../canvas/form/Section.js';
import { CheckRow, ChoiceRow, TextRow } from '../../../canvas/form/rows.js';
import type { DeploymentName, DeployTarget } from '../../../canvas/host.js';
import { Dialog } from '../../../canvas/dialog/Dialog.js';

export function DeployDialog(props: {
  readonly placing: DeployTarget;
  /** Advanced starts expanded. */
  readonly isAdvanced: boolean;
}): JSX.Element {
  const { placing, isAdvanced } = props;
  const { ui, scope, live, store } = useEditor();
  /** Null until the server has returned the current placement. */
  const [placement, setPlacement] = useState<JsonObject | null>(null);
  const isGroup = [
    placement,
    ...store.getSnapshot().entries.map(entry => placementIn(entry['vgd']))
  ].some(each => each?.['each'] === true);
  const hasPackages = store.getSnapshot().entries.some(({ type }) => type === 'python environment');
  const strategies = strategiesFor(isGroup);
  const [draft, setRollout] = useState<RolloutDraft>();
  const rollout =
    draft && strategies.includes(draft.strategy) ? draft : { ...AT_ONCE, strategy: strategies[0] };
  /** Null while a row is incomplete. */
  const [deviceValues, setDeviceValues] = useState<JsonObject | null>({});
  const [groups, setGroups] = useState<readonly string[]>([]);
  const [space, setSpace] = useState<string>();
  /** The switch and the grants, as far as the user has changed them. */
  const [access, setAccess] = useState<{ sandbox?: boolean; grants?: Rest.Grants }>({});
  const changes = access as JsonObject;
  const [makesPublic, setMakesPublic] = useState(false);
  const answer = useAnswer(
    'hosting.reach',
    space === undefined ? changes : { ...changes, space },
    0
  );
  const reach = answer.value as Rest.Reach | null;
  useEffect(() => {
    let isCanceled = false;
    placing.spaces?.().then(
      spaces => {
        if (isCanceled || spaces.groups.length === 0) return;
        setGroups(spaces.groups);
        setSpace(spaces.space);
      },
      () => undefined // fall back to the previous space
    );
    Promise.resolve(placing.placement()).then(
      present => {
        if (!isCanceled) setPlacement(present);
      },
      (error: unknown) => {
        live.say('error', reasonOf(error));
      }
    );
    return () => {
      isCanceled = true;
    };
  }, [placing, live]);
  const [naming, setNaming] = useState<DeploymentName | null>(null);
  const [typedName, setTypedName] = useState<string | null>(null);
  useEffect(() => {
    let isCanceled = false;
    placing.naming?.(space).then(
      current => {
        if (!isCanceled) setNaming(current);
      },
      (error: unknown) => {
        live.say('error', reasonOf(error));
      }
    );
    return () => {
      isCanceled = true;
    };
  }, [placing, space, live]);
  const name =
    naming && (naming.isDeployed ? naming.name : (typedName ?? suggestedName(naming.name)));
  const nameProblem = name === null ? undefined : checkName(name);
  const replaces = naming?.isDeployed === false && naming.taken.includes(name ?? '');
  const isInvalid = checkPlacement(placement ?? {}).size > 0 || checkRollout(rollout) !== undefined;
  const isNamed = placing.naming === undefined || (name !== null && nameProblem === undefined);
  const isReady = placement !== null && isNamed && !isInvalid && deviceValues !== null;
  const close = (): void => {
    ui.set({ dialog: null });
  };
  const deploy = (): void => {
    if (!isReady) return;
    close();
    deployChecked(scope(), () => {
      placing.deploy(
        placement,
        planOf(rollout),
        space,
        { ...changes, ...deviceValues, ...(makesPublic ? { public: true } : {}) },
        name ?? undefined
      );
    });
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
            disabled={!isReady}
            data-testid="deploy-now"
            onClick={deploy}
          >
            {replaces ? 'Replace' : 'Deploy'}
          </button>
        </>
      }
    >
      {naming?.isDeployed ? (
        <p className="vgd-description vgd-form-intro">
          This creates a new revision of <b>{naming.name}</b>.
        </p>
      ) : null}
      {naming?.isDeployed === false ? (
        <form
          onSubmit={event => {
            event.preventDefault();
            deploy();
          }}
        >
          <TextRow
            title="Name"
            testId="deploy-name"
            autoFocus
            value={name ?? ''}
            description="The flow keeps running on the server under this name."
            finding={
              replaces
                ? 'A deployment with this name already exists and will be replaced.'
                : nameProblem
            }
            onChange={setTypedName}
          />
        </form>
      ) : null}
      {space === undefined ? null : (
        <ChoiceRow
          title="Space"
          testId="deploy-space"
          value={space}
          choices={[['', 'Personal'], ...groups.map(group => [group, group] as const)]}
          description="A deployment in a group space is visible to the group’s members and uses the group’s files and secrets."
          onChange={chosen => {
            setSpace(chosen);
            setAccess({});
          }}
        />
      )}
      {placement && hasPackages ? (
        <CheckRow
          title="Install packages"
          testId="deploy-packages"
          checked={placement['bring_packages'] === true}
          onChange={checked => {
            setPlacement({ ...placement, bring_packages: checked });
          }}
        />
      ) : null}
      <Section
        title="Advanced"
        open={isAdvanced}
        wrong={isInvalid || Boolean(reach?.refused.length)}
      >
        <AccessSection
          reach={reach}
          problem={answer.reason}
          chosen={access.sandbox}
          title="Run in a sandbox"
          onSwitch={sandbox => {
            setAccess({ sandbox });
          }}
          onGrant={refusal => {
            setAccess({ ...access, grants: withGrant(reach?.sandbox.grants ?? {}, refusal) });
          }}
        />
        <CheckRow
          title="Make webhooks public, also in later revisions"
          testId="deploy-public"
          checked={makesPublic}
          onChange={setMakesPublic}
        />
        <RolloutFields value={rollout} strategies={strategies} onChange={setRollout} />
        <p className="vgd-description vgd-form-intro">
          These placement settings apply to the entire flow, including future deployments. Tabs,
          groups, and nodes have their own settings under “Placement”.
        </p>
        {placement ? <PlacementFields value={placement} onChange={setPlacement} /> : null}
      </Section>
      {isGroup ? <DeviceValues onChange={setDeviceValues} /> : null}
    </Dialog>
  );
}
