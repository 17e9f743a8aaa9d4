/** The canvas host for a flow document's deployment: deploys it, stops it and shows it live. */

import type * as Rest from '../../../generated/rest.js';
import type { Extras } from '../../../canvas/extras.js';
import type { Capabilities, DeployTarget } from '../../../canvas/host.js';
import { RequestClient } from '../../../canvas/requestClient.js';
import { loadIds, saveIds } from '../../../canvas/storage.js';
import {
  parseDeployment,
  partitionsOf,
  sortedPairs,
  type Deployment,
  type Workers
} from '../model/cluster.js';
import { consentRequest } from '../../../model/consent.js';
import { isObject, textOf, type Json, type JsonObject } from '../../../model/entry.js';
import { placesOf } from '../model/nodeWorkers.js';
import { reasonOf } from '../../../model/reason.js';
import { groupsWith, parseMembership, parsePermissions } from '../../../model/spaces.js';
import { parseFrame, parseProblems, type StateFrame } from '../../../model/frames.js';
import { ApiError, type Api } from '../../../lab/api.js';
import { checkEntries } from '../../../model/parse.js';
import { FileCopies, runJob } from './copies.js';
import { Stream } from './stream.js';
import { serverQuestion, type Deployer, type DeployerOptions } from '../../../lab/features.js';
import { deploymentOf } from '../model/deploymentName.js';

export interface DeploymentOptions extends DeployerOptions {
  /** Name of the deployment, from the file's name. */
  name(): string;
  /** Set if the flow is in another space, where the user has these permissions. */
  readonly visit?: { readonly space: string; readonly permissions: ReadonlySet<string> };
  readonly readOnly?: string;
  /** Called with the deployed revision, and whether this page has just deployed it. */
  onRevision?(revision: number, isOwn: boolean): void;
  /** Called with the deployments of the user's personal space, before `name` is called. */
  onList?(deployments: readonly Rest.Deployment[]): void;
}

/** The prefix of requests that the server answers whether or not the flow is deployed. */
const EDITOR = 'editor.';
/** Those that depend on the flow's file. */
const OF_FILE = /^editor\.(choices|secrets)/u;

const NOTHING: Capabilities = { run: false, stop: false, press: false, deploy: false };

/** The host of a flow file in the user's own space, which finds its deployment by the file's path. */
export function fileDeployer(options: DeployerOptions): Deployer {
  let deployments: readonly Rest.Deployment[] = [];
  return new DeploymentHost({
    ...options,
    name: () => deploymentOf(options.source?.() ?? '', deployments),
    onList: list => {
      deployments = list;
    }
  });
}

export class DeploymentHost implements Deployer {
  readonly keepKeys = false;
  capabilities: Capabilities = NOTHING;
  private stream: Stream | null = null;
  private readonly asking = new RequestClient(frame => this.stream?.send(frame) ?? false);
  private streamed = '';
  readonly readOnly?: string;
  /** The deployment's space; empty for the user's personal space. */
  private space: string;
  /** The name that the user chose; empty to derive it from the file. */
  private chosenName = '';
  private mayRead = false;
  private mayReadJobs = false;
  private mayRunJobs = false;
  /** The user's permissions have been loaded. */
  isConnected = false;
  readonly placing: DeployTarget = {
    placement: () => this.placement,
    spaces: async () => {
      if (this.options.visit) return { space: this.space, groups: [] };
      return { space: this.space, groups: await this.groups() };
    },
    deploy: (placement, rollout, space = this.space, access = {}, name = '') => {
      if (space !== this.space) this.disconnect();
      if (name || space !== this.space) this.chosenName = name;
      this.space = space;
      // the dialog has said so if the name is taken
      this.put({ placement, rollout, ...access }, name ? ['replace'] : []);
    },
    naming: async (space = this.space) => {
      const name = space === this.space ? this.name : this.options.name();
      if (this.options.visit) return { name, isDeployed: true, taken: [] };
      const answer = await this.options.api.inSpace(space).request('GET', ['deployments']);
      const taken = (answer as Rest.Responses['listDeployments']).deployments.map(
        each => each.name
      );
      return { name, isDeployed: taken.includes(name), taken };
    },
    endRollout: verb => {
      void this.attempt(async () => {
        await this.showChange(
          this.api.request('POST', ['deployments', this.name, 'rollout', verb])
        );
      });
    },
    labels: async () => {
      const { workers } = (await this.api.request('GET', ['workers'])) as Workers;
      return workers.flatMap(worker => sortedPairs(worker.labels));
    }
  };
  private deployed: Deployment | null = null;
  /** Sequence numbers of the latest refresh that was started and that was answered. */
  private readonly refreshes = { begun: 0, answered: 0 };
  private nodePartitions: {
    readonly of: string;
    readonly nodes: Rest.Responses['listNodes']['nodes'];
  } = {
    of: '',
    nodes: {}
  };

  constructor(private readonly options: DeploymentOptions) {
    this.space = options.visit?.space ?? '';
    if (options.readOnly !== undefined) this.readOnly = options.readOnly;
  }

  private get placement(): JsonObject {
    return { ...this.deployed?.placement };
  }

  private get api(): Api {
    return this.options.api.inSpace(this.space);
  }

  /** The browser storage key for the group that the flow was last deployed to. */
  private get groupKey(): string {
    return `group:${this.options.api.address(`deployments/${this.options.name()}`)}`;
  }

  private async groups(): Promise<string[]> {
    const membership = parseMembership(await this.options.api.request('GET', ['spaces']));
    return groupsWith(membership, 'deployments:change');
  }

  /** Restores the group of the last deployment, if the user can still deploy there. */
  private async recallGroup(): Promise<void> {
    const [group, name = ''] = this.options.visit ? [] : loadIds(this.groupKey);
    if (group === undefined || !(await this.groups()).includes(group)) return;
    this.space = group;
    this.chosenName = name;
  }

  get name(): string {
    return this.chosenName || this.options.name();
  }

  get title(): string {
    return this.options.title;
  }

  /** Loads permissions and the deployment; called once the server extension has answered. */
  async connect(): Promise<void> {
    const { api, visit } = this.options;
    await this.attempt(async () => {
      const permissions = visit?.permissions ?? parsePermissions(await api.request('GET', ['me']));
      await this.recallGroup();
      const mayRun = permissions.has('deployments:run');
      this.capabilities = {
        run: false,
        stop: mayRun,
        press: mayRun,
        inspect: mayRun,
        deploy: permissions.has('deployments:change'),
        schedule: permissions.has('jobs:change')
      };
      this.mayRead = permissions.has('deployments:read');
      this.mayReadJobs = permissions.has('jobs:read');
      this.mayRunJobs = permissions.has('jobs:run');
      this.isConnected = true;
    });
    this.options.onChange();
    await this.refresh();
  }

  /** Deploys the flow with its previous placement. */
  deploy(): void {
    this.put({ placement: this.placement });
  }

  private draft(space: string, fields: JsonObject): JsonObject {
    const { flow, visit } = this.options;
    // a group's space does not have the user's files
    const source = visit || !space ? this.options.source?.() : undefined;
    return { flow: flow() as Json, ...(source ? { source } : {}), ...fields };
  }

  /** Returns the files and hosts that the flow would access if it were deployed to a space. */
  private reach({ space = this.space, ...access }: JsonObject): Promise<unknown> {
    const { api } = this.options;
    const body = this.draft(textOf(space), access);
    return api.inSpace(textOf(space)).request('POST', ['deployments', this.name, 'reach'], body);
  }

  private async reachOfImport(args: JsonObject): Promise<Json> {
    try {
      return (await this.options.api.request(
        'POST',
        ['sandbox', 'reach'],
        this.draft('', args)
      )) as Json;
    } catch (error) {
      // without the server extension there is no policy, and editing still works
      if (error instanceof ApiError && error.status === 404) return null;
      throw error;
    }
  }

  private put(fields: JsonObject, confirmed: readonly string[] = []): void {
    void this.withConsent(confirmed, async confirm => {
      const { visit } = this.options;
      const { space, groupKey, name } = this;
      const body = this.draft(space, { ...fields, confirm });
      await this.showChange(this.api.request('PUT', ['deployments', name], body), true);
      if (!visit) saveIds(groupKey, space ? [space, this.chosenName] : []);
    });
  }

  /** Deploys. If the server wants more consents, asks the user, and deploys again with them. */
  private async withConsent(
    confirmed: readonly string[],
    deploy: (confirm: string[]) => Promise<void>
  ): Promise<void> {
    await this.attempt(async () => {
      try {
        await deploy([...confirmed]);
      } catch (error) {
        const request = consentRequest(error);
        if (!request) throw error;
        this.options.live.say('warn', request.text, {
          label: 'Deploy anyway',
          run: () => void this.withConsent([...confirmed, ...request.consents], deploy)
        });
      }
    });
  }

  stop(): void {
    void this.attempt(async () => {
      await this.showChange(this.api.request('POST', ['deployments', this.name, 'stop']));
    });
  }

  press(node: string): void {
    this.command({ command: 'press', node });
  }

  send(node: string, msg: JsonObject): void {
    this.command({ command: 'send', node, msg });
  }

  runPart(): void {
    this.options.live.say('info', 'A deployment always runs the entire flow.');
  }

  async ask(question: string, args: JsonObject = {}): Promise<Json> {
    const askServer = serverQuestion(question);
    if (askServer) return await askServer(this.options.api, question, args);
    if (question === 'hosting.name') return this.name;
    if (question.startsWith('copies.')) return (await this.copies(question, args)) as Json;
    if (question === 'hosting.reach') return (await this.reach(args)) as Json;
    if (question === 'editor.reach') return await this.reachOfImport(args);
    if (!question.startsWith(EDITOR)) return await this.asking.ask(question, args);
    // these need no run: the server answers them itself
    const { api, visit } = this.options;
    const source = OF_FILE.test(question) && !visit ? this.options.source?.() : undefined;
    const body = source ? { ...args, source } : args;
    const answer = await api.request('POST', ['editor', question.slice(EDITOR.length)], body);
    return isObject(answer) ? (answer['value'] as Json) : null;
  }

  private async copies(question: string, { id, action }: JsonObject): Promise<unknown> {
    const { api, flow, source, live } = this.options;
    const copies = new FileCopies(this.api, source?.() ?? '', this.name, checkEntries(flow()));
    if (question === 'copies.compare') return await copies.compare(textOf(id));
    if (question === 'copies.act') return await runJob(api, textOf(id), textOf(action));
    if (question === 'copies.list') {
      const jobs = this.mayReadJobs ? await copies.jobs(api, this.mayRunJobs) : [];
      return [...(this.mayRead ? await copies.deployments() : []), ...jobs];
    }
    await this.withConsent([], async confirm => {
      const body = this.draft(this.space, { confirm });
      await this.api.request('PUT', ['deployments', textOf(id)], body);
      live.take({ kind: 'copies' });
      await this.refresh();
    });
    return null;
  }

  async extras(): Promise<Extras> {
    return (await import('../../../extras/index.js')).default;
  }

  private command(command: JsonObject): void {
    if (this.stream?.send({ kind: 'command', ...command })) return;
    this.options.live.say('error', 'Not connected to a deployment. Deploy the flow first.');
  }

  run(): void {
    this.options.live.say('info', 'Click Deploy to start the deployment.');
  }

  /** Called after a rename. The file keeps a deployment that names it as its source. */
  renamed(): void {
    this.disconnect();
    void this.refresh();
  }

  disconnect(): void {
    this.deployed = null;
    this.stream?.close();
    this.stream = null;
    this.streamed = '';
    this.options.live.setBanner('');
  }

  /** Fetches the deployment and shows its state. */
  async refresh(): Promise<void> {
    if (!this.mayRead) return;
    const { live } = this.options;
    const sequence = (this.refreshes.begun += 1);
    try {
      const { deployments } = (await this.api.request('GET', [
        'deployments'
      ])) as Rest.Responses['listDeployments'];
      if (sequence < this.refreshes.answered) return; // superseded by a later refresh
      this.refreshes.answered = sequence;
      if (!this.space) this.options.onList?.(deployments);
      const own = deployments.find(deployment => deployment.name === this.name);
      if (own) {
        this.show(own);
        return;
      }
      if (this.stream && !this.options.visit) this.disconnect();
      if (!this.options.isHidden()) live.take(stateFrame(false, 'Not deployed', []));
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      live.say('error', error.message);
    }
  }

  /** Shows the response to a change, then refreshes, since a concurrent refresh may be newer. */
  private async showChange(answer: Promise<unknown>, isOwn = false): Promise<void> {
    const { answered } = this.refreshes;
    const deployment = (await answer) as Rest.Deployment;
    this.show(deployment, isOwn);
    if (deployment.warnings?.length) this.options.live.say('warn', deployment.warnings.join(' '));
    if (this.refreshes.begun > answered) await this.refresh();
  }

  private async attempt(action: () => Promise<void>): Promise<void> {
    const { live } = this.options;
    try {
      live.dismiss();
      await action();
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      const problems = parseProblems(error.problems);
      if (problems.length > 0) live.take({ ...live.state(), problems });
      live.say('error', error.message);
    }
  }

  private show(deployment: Rest.Deployment, isOwn = false): void {
    const parsed = parseDeployment(deployment);
    const problems = parseProblems(deployment.problems);
    const shouldRun = parsed.desired === 'running';
    this.options.onRevision?.(parsed.revision, isOwn);
    if (!this.options.isHidden()) {
      const waits = shouldRun && (parsed.state === 'waiting' || parsed.state === 'failed');
      const state = stateFrame(shouldRun, describe(parsed, this.space), problems);
      const edited = this.options.isEdited();
      const degraded = parsed.state === 'degraded';
      this.options.live.take({
        ...state,
        waits,
        degraded,
        edited,
        raw: { ...deployment }
      });
    }
    const { revision, desired } = this.deployed ?? {};
    if (revision !== parsed.revision || desired !== parsed.desired)
      this.options.live.take({ kind: 'copies' });
    this.open(parsed.name);
    this.deployed = parsed;
    this.showPlaces(parsed).catch((error: unknown) => {
      this.options.live.say('error', reasonOf(error));
    });
  }

  /** Labels each node with its worker, if there are several partitions. */
  private async showPlaces(deployment: Deployment): Promise<void> {
    const { live, isHidden } = this.options;
    const { name, revision, desired } = deployment;
    if (desired !== 'running' || partitionsOf(deployment).size < 2) return;
    const of = `${name} ${revision} ${partitionsOf(deployment).size}`;
    if (this.nodePartitions.of !== of) {
      const response = await this.api.request('GET', ['deployments', name, 'nodes']);
      this.nodePartitions = { of, ...(response as Rest.Responses['listNodes']) };
    }
    if (this.deployed === deployment && !isHidden()) {
      live.setPlaces(placesOf(deployment, this.nodePartitions.nodes));
    }
  }

  /** Disconnects if the share was revoked or the deployment was removed. */
  private async checkShare(): Promise<void> {
    try {
      await this.api.request('GET', ['deployments', this.options.name()]);
    } catch (error) {
      if (!(error instanceof ApiError) || ![403, 404].includes(error.status)) return;
      this.disconnect();
      this.capabilities = NOTHING;
      this.options.live.take(stateFrame(false, '', []));
      this.options.live.setBanner('This deployment was removed, or is no longer shared with you.');
      this.options.onChange();
    }
  }

  private open(name: string): void {
    if (this.streamed === name) return;
    this.disconnect();
    this.streamed = name;
    const { live } = this.options;
    this.stream = new Stream(this.api, name, {
      onFrame: data => {
        if (this.asking.take(data)) return;
        const frame = parseFrame(data);
        if (frame?.kind === 'state') void this.refresh();
        else if (frame && !this.options.isHidden()) live.take(frame);
      },
      onOpen: () => {
        live.setBanner('');
      },
      onBreak: waitMs => {
        this.asking.lose();
        if (this.options.visit) void this.checkShare();
        if (!this.options.isHidden()) {
          const unknown = stateFrame(
            live.state().running,
            'Unknown · the server is unreachable',
            []
          );
          live.take({ ...unknown, waits: true });
        }
        const seconds = Math.round(waitMs / 1000) || 'less than 1';
        live.setBanner(
          'The connection to the server was lost, so the deployment may not be running. ' +
            `Reconnecting in ${seconds} s. You can still edit and save.`
        );
      }
    });
  }
}

function stateFrame(
  running: boolean,
  message: string,
  problems: StateFrame['problems']
): StateFrame {
  return { kind: 'state', running, where: 'deployment', problems, message };
}

/** "Running · revision 3 · on worker-1", or why it does not run. */
function describe({ state, revision, worker, reason }: Deployment, space: string): string {
  return [
    state.charAt(0).toUpperCase() + state.slice(1),
    `revision ${revision}`,
    space.startsWith('@') ? `in ${space}` : '',
    worker ? `on ${worker}` : '',
    reason
  ]
    .filter(Boolean)
    .join(' · ');
}
