/**
 * The hub store that all panels share: the user's spaces, report URLs and hub actions. Also has the
 * hook for the Share page of a job or deployment.
 */

import { createContext, useContext, useSyncExternalStore, type ReactNode } from 'react';
import { Token } from '@lumino/coreutils';
import { parseMembership, type Membership } from '../model/spaces.js';
import type { Api } from './api.js';
import { SideStore, type Requests } from './sidebar/store.js';

/** A flow file or a deployment of a space, to be shown on a canvas. */
export interface SpaceItem {
  readonly space: string;
  readonly kind: 'flow' | 'deployment';
  readonly name: string;
  /** The flow's deployment, if it is not named after the file. */
  readonly deployment?: string | undefined;
  readonly permissions: ReadonlySet<string>;
}

export interface Shareable {
  readonly hub: Hub;
  /** The item's space; empty for the user's own. */
  readonly space: string;
  readonly kind: 'job' | 'deployment' | 'flow';
  readonly name: string;
  /** The permissions of the user who is sharing. */
  readonly permissions: ReadonlySet<string>;
}

/** JupyterLab actions for the panels, implemented by the feature that provides `IHub`. */
export interface HubActions {
  showCanvas(shown: SpaceItem): void;
  shareForm(item: Shareable): ReactNode;
  /** Opens the Spaces panel. */
  showSpaces(): void;
  /** Opens a copy of a group's file. */
  openFile(space: string, path: string): void;
  /** Copies one of the user's files to a group's space, and returns its path there. */
  copyToGroup(space: string, path: string): Promise<string>;
}

interface HubFacts extends Membership {
  /** The expanded group; null for the first one. */
  readonly unfolded: string | null;
}

export class Hub extends SideStore<HubFacts> {
  /** Settles when the server has answered, or has failed to. */
  readonly ready: Promise<void>;

  constructor(
    readonly home: Api,
    readonly actions: HubActions
  ) {
    super(home, { ...parseMembership(null), unfolded: null }, async get =>
      parseMembership(await get(['spaces']))
    );
    this.ready = home.request('GET', ['spaces']).then(
      answer => {
        this.update(parseMembership(answer));
      },
      () => undefined // the other panels say that the server does not answer
    );
  }

  /** Expands a group's space; an empty name collapses all. */
  unfold(unfolded: string): void {
    this.update({ unfolded });
  }

  /** The address of a job's newest report. */
  reportOf(space: string, job: string): string {
    const { reports, user } = this.getSnapshot();
    return `${reports}${encodeURIComponent(space || user).replaceAll('%40', '@')}/${job}`;
  }

  /** The address of a deployment's live reports and forms. */
  pagesOf(space: string, deployment: string): string {
    return this.besideReports('pages', space, deployment);
  }

  /** The address of the form that runs a job. */
  formOf(space: string, job: string): string {
    return this.besideReports('forms', space, job);
  }

  private besideReports(route: string, space: string, name: string): string {
    return this.reportOf(space, name).replace(/reports(?=\/[^/]+\/[^/]+$)/, route);
  }
}

export const HubContext = createContext<Hub | null>(null);

const never = (): (() => void) => () => undefined;

/** Returns the hub, or null if the server is not part of one. */
export function useHub(): Hub | null {
  const hub = useContext(HubContext);
  const isThere = useSyncExternalStore(
    hub?.subscribe ?? never,
    () => hub !== null && hub.getSnapshot().spaces.length > 0
  );
  return isThere ? hub : null;
}

/** The token through which other plugins get the hub. */
export const IHub = new Token<Hub>('@visualgriddev/labextension:hub');

/** The Share page of a job or deployment, for `Pages`; none without a hub or the permission. */
export function useSharePage(
  { api }: { readonly api: Requests },
  kind: 'job' | 'deployment',
  name: string,
  permissions: ReadonlySet<string>
): (readonly [string, string, () => ReactNode])[] {
  const hub = useHub();
  if (!hub || !permissions.has('spaces:share')) return [];
  const item = { hub, space: api.space ?? '', kind, name, permissions };
  return [['share', 'Share', () => hub.actions.shareForm(item)]];
}
