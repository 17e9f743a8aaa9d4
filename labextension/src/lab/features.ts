/**
 * What a feature adds to JupyterLab: the default export of `features/NAME/lab/index.ts`.
 *
 * The build lists these modules in `generated/lab.ts`, which `index.ts` installs.
 */

import type { JupyterFrontEndPlugin } from '@jupyterlab/application';
import type { Host, Placing } from '../canvas/host.js';
import type { Json, JsonObject } from '../model/entry.js';
import type { Live } from '../model/live.js';
import type { Api } from './api.js';

export interface LabFeature {
  readonly plugins: readonly JupyterFrontEndPlugin<unknown>[];
  /** Questions of a canvas that the server answers without a run, by the prefix of their name. */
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
  /** The path of the flow file on the server that has it; its relative paths start there. */
  source?(): string;
  /** The flow as JSON data. */
  flow(): unknown;
  /** Something else is shown: the canvas must not see this now. */
  isHidden(): boolean;
  /** The flow is not what was deployed from here. */
  isEdited(): boolean;
  /** What the host can do has changed. */
  onChange(): void;
}

/** The host of a flow document while it does not run in a kernel. */
export interface Deployer extends Host {
  /** Name of the deployment. */
  readonly name: string;
  readonly placing: Placing;
  /** The server has said what the person may do. */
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
