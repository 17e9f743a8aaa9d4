/**
 * The interface through which a feature extends JupyterLab: the default export of
 * `features/NAME/lab/index.ts`.
 *
 * The build lists these modules in `generated/lab.ts`, which `index.ts` installs.
 */

import type { JupyterFrontEndPlugin } from '@jupyterlab/application';
import type { Host, DeployTarget } from '../canvas/host.js';
import type { Json, JsonObject } from '../model/entry.js';
import type { Live } from '../model/live.js';
import type { Api } from './api.js';

export interface LabFeature {
  readonly plugins: readonly JupyterFrontEndPlugin<unknown>[];
  /** Handlers for canvas requests that the server answers without a run, by name prefix. */
  readonly serverQuestions?: Readonly<Record<string, AskServer>>;
  /** Prefixes of the questions that the kernel answers even while the flow is deployed. */
  readonly kernelQuestions?: readonly string[];
  /** Connects a flow document to the server. Exactly one feature provides this. */
  readonly deployer?: (options: DeployerOptions) => Deployer;
}

type AskServer = (api: Api, question: string, args: JsonObject) => Promise<Json>;

export interface DeployerOptions {
  readonly api: Api;
  readonly live: Live;
  readonly title: string;
  /** The flow file's path on its server, from which relative paths are resolved. */
  source?(): string;
  /** The flow as JSON data. */
  flow(): unknown;
  /** True while the canvas shows a kernel run instead of the deployment. */
  isHidden(): boolean;
  /** True if the flow differs from what this page deployed. */
  isEdited(): boolean;
  /** Called when the host's capabilities change. */
  onChange(): void;
}

/** The host of a flow document while it does not run in a kernel. */
export interface Deployer extends Host {
  /** Name of the deployment. */
  readonly name: string;
  readonly placing: DeployTarget;
  /** The user's permissions have been loaded. */
  readonly isConnected: boolean;
  connect(): Promise<void>;
  refresh(): Promise<void>;
  renamed(): void;
  disconnect(): void;
}

export const LAB_FEATURES: LabFeature[] = [];

export function serverQuestion(question: string): AskServer | undefined {
  return LAB_FEATURES.flatMap(feature => Object.entries(feature.serverQuestions ?? {})).find(
    ([prefix]) => question.startsWith(prefix)
  )?.[1];
}

export function isKernelQuestion(question: string): boolean {
  return LAB_FEATURES.some(({ kernelQuestions }) =>
    kernelQuestions?.some(prefix => question.startsWith(prefix))
  );
}

export function createDeployer(options: DeployerOptions): Deployer {
  const deployer = LAB_FEATURES.find(feature => feature.deployer)?.deployer;
  if (!deployer) throw new Error('Flow documents need a feature that provides a deployer.');
  return deployer(options);
}
