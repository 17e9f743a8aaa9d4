/** What the panels know of the hub: one's spaces, the addresses of reports, the way to a canvas. */

import { createContext, useContext, useSyncExternalStore, type ReactNode } from 'react';
import { Token } from '@lumino/coreutils';
import { parseBelonging, type Belonging } from '../model/spaces.js';
import type { Api } from './api.js';
import { SideStore, type Requests } from './sidebar/store.js';

/** A flow file or a deployment of a space, to be shown on a canvas. */
export interface Shown {
  readonly space: string;
  readonly kind: 'flow' | 'deployment';
  readonly name: string;
  /** What a flow runs as, if not the deployment that is named after its file. */
  readonly deployment?: string | undefined;
  readonly permissions: ReadonlySet<string>;
}

export interface Shareable {
  readonly hub: Hub;
  /** Where the thing is; empty: in one's own space. */
  readonly space: string;
  readonly kind: 'job' | 'deployment' | 'flow';
  readonly name: string;
  /** Of the one who shares. */
  readonly permissions: ReadonlySet<string>;
}

/** What JupyterLab does for the panels; the feature that provides `IHub` implements it. */
export interface Desk {
  showCanvas(shown: Shown): void;
  shareForm(thing: Shareable): ReactNode;
  /** Opens the panel of the spaces. */
  showSpaces(): void;
  /** Opens a copy of a group's file. */
  openFile(space: string, path: string): void;
  /** Copies a file of one's own to a group's space, and returns its path there. */
  bring(space: string, path: string): Promise<string>;
}

interface HubFacts extends Belonging {
  /** The group whose space is unfolded; null: the first. */
  readonly unfolded: string | null;
}

export class Hub extends SideStore<HubFacts> {
  /** Settles when the server has answered, or has failed to. */
  readonly ready: Promise<void>;

  constructor(
    readonly home: Api,
    readonly desk: Desk
  ) {
    super(home, { ...parseBelonging(null), unfolded: null }, async glance =>
      parseBelonging(await glance(['spaces']))
    );
    this.ready = home.request('GET', ['spaces']).then(
      answer => {
        this.keep(parseBelonging(answer));
      },
      () => undefined // the other panels say that the server does not answer
    );
  }

  /** Unfolds the space of a group; with an empty name, none. */
  unfold(unfolded: string): void {
    this.keep({ unfolded });
  }

  /** The address of a job's newest report. */
  reportOf(space: string, job: string): string {
    const { reports, user } = this.getSnapshot();
    return `${reports}${encodeURIComponent(space || user).replaceAll('%40', '@')}/${job}`;
  }
}

export const HubContext = createContext<Hub | null>(null);

const never = (): (() => void) => () => undefined;

/** The hub; null on a server that is in none. */
export function useHub(): Hub | null {
  const hub = useContext(HubContext);
  const isThere = useSyncExternalStore(
    hub?.subscribe ?? never,
    () => hub !== null && hub.getSnapshot().spaces.length > 0
  );
  return isThere ? hub : null;
}

/** By this the other plug-ins get the hub. */
export const IHub = new Token<Hub>('@visualgriddev/labextension:hub');

/** The "Share" page of a job or a deployment, for `Pages`; none outside of a hub, and for who may not share. */
export function useSharePage(
  { api }: { readonly api: Requests },
  kind: 'job' | 'deployment',
  name: string,
  permissions: ReadonlySet<string>
): (readonly [string, string, () => ReactNode])[] {
  const hub = useHub();
  if (!hub || !permissions.has('spaces:share')) return [];
  const thing = { hub, space: api.space ?? '', kind, name, permissions };
  return [['share', 'Share', () => hub.desk.shareForm(thing)]];
}
