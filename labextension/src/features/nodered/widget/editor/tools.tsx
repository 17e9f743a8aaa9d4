/** The served editor's toolbar: the Deploy button and menu, and the account menu. */

import { useSyncExternalStore, type JSX } from 'react';
import { isOffered, type EditorCommand, type Scope } from '../../../../canvas/commands/command.js';
import { useEditor, useSnapshot } from '../../../../canvas/context.js';
import type { CanvasFeature } from '../../../../canvas/features.js';
import { Icon } from '../../../../canvas/icons.js';
import { MenuButton } from '../../../../canvas/menu/MenuButton.js';
import { loadIds, saveIds } from '../../../../canvas/storage.js';
import { deployChecked } from '../../../deployments/canvas/api.js';
import type { DeployKind, EditorSession } from './session.js';

const KINDS: Readonly<Record<DeployKind, readonly [name: string, effect: string]>> = {
  full: ['Full', 'restart everything'],
  flows: ['Modified flows', 'restart tabs with changes'],
  nodes: ['Modified nodes', 'restart only changed nodes']
};
const KIND_KEY = 'deploy-kind';

const FOR_EDITORS = {
  group: 'Run',
  offered: ({ host }: Scope) => host.readOnly === undefined
} as const;

export function toolsOf(session: EditorSession): CanvasFeature {
  const allKinds = Object.keys(KINDS) as DeployKind[];
  let kind = allKinds.find(each => loadIds(KIND_KEY).has(each)) ?? 'full';
  const deploy: EditorCommand = {
    ...FOR_EDITORS,
    id: 'deploy-flows',
    label: 'Deploy',
    icon: 'deploy',
    enabled: () => !session.state.isDeploying,
    run: scope => {
      deployChecked(scope, () => {
        session.deploy(kind);
      });
    }
  };
  const kinds = allKinds.map((each): EditorCommand => ({
    ...FOR_EDITORS,
    id: `deploy-kind-${each}`,
    label: KINDS[each].join(': '),
    toggled: () => kind === each,
    run: () => {
      kind = each;
      saveIds(KIND_KEY, [each]);
      session.update();
    }
  }));
  const [running, account] = [runCommands(session), accountCommands(session)];

  function Tools(): JSX.Element {
    const { store, scope } = useEditor();
    const { about, isDeploying } = useSyncExternalStore(session.subscribe, () => session.state);
    useSnapshot(store);
    const { isEdited } = session.draft;
    return (
      <>
        <span className="vgd-served-note" role="status" data-testid="draft-state">
          {about?.mayEdit ? isEdited && 'Undeployed changes' : 'Read-only'}
        </span>
        {about?.mayEdit ? (
          <>
            <button
              type="button"
              className={`vgd-button vgd-served-deploy${isEdited ? ' vgd-button-primary' : ''}`}
              title={`Save the flows and ${KINDS[kind][1]}`}
              data-testid="tool-deploy-flows"
              disabled={isDeploying}
              onClick={() => {
                deploy.run(scope());
              }}
            >
              <Icon name="deploy" /> {isDeploying ? 'Deploying…' : 'Deploy'}
            </button>
            <MenuButton
              name="deploy-options"
              label="Deploy options"
              text={KINDS[kind][0]}
              sections={() => [kinds, running]}
            />
          </>
        ) : null}
        {about?.user || about?.isAnonymous ? (
          <MenuButton
            name="account"
            label="Account"
            text={about.user || 'Guest'}
            sections={now => [account.filter(command => isOffered(command, now))]}
          />
        ) : null}
      </>
    );
  }
  return {
    commands: [{ after: 'run', items: [deploy, ...running, ...account] }],
    slots: { tools: [Tools] }
  };
}

function runCommands(session: EditorSession): EditorCommand[] {
  return [
    {
      ...FOR_EDITORS,
      id: 'restart-flows',
      label: 'Restart flows',
      icon: 'refresh',
      run: session.reload
    },
    {
      ...FOR_EDITORS,
      id: 'toggle-flows',
      label: ({ live }) => (live.state().running ? 'Stop flows' : 'Start flows'),
      icon: 'power',
      run: ({ live }) => {
        session.setRunning(!live.state().running);
      }
    },
    {
      ...FOR_EDITORS,
      id: 'discard-draft',
      label: 'Discard changes…',
      icon: 'trash',
      enabled: () => session.draft.isEdited,
      run: ({ live }) => {
        live.say('warn', 'Discard all undeployed changes?', {
          label: 'Discard',
          run: session.discard
        });
      }
    }
  ];
}

function accountCommands(session: EditorSession): EditorCommand[] {
  return [
    {
      id: 'log-in',
      label: () => (session.state.about?.user ? 'Switch user…' : 'Log in…'),
      group: 'Flow',
      icon: 'person',
      offered: () => Boolean(session.state.about?.user || session.state.about?.isAnonymous),
      run: () => void session.showLogin().catch(session.report)
    },
    {
      id: 'log-out',
      label: 'Log out',
      group: 'Flow',
      icon: 'exit',
      offered: () => Boolean(session.state.about?.user),
      run: ({ live }) => {
        if (!session.draft.isEdited) session.logOut();
        else
          live.say('warn', 'You have undeployed changes.', {
            label: 'Discard and log out',
            run: session.logOut
          });
      }
    }
  ];
}
