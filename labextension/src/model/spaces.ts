/** Spaces of a hub and what is shared in them, as the server tells it (`GET /spaces`, `/shares`). */

import { isObject, textOf } from './entry.js';

const KINDS = ['report', 'job', 'deployment', 'flow'] as const;
export type ShareKind = (typeof KINDS)[number];

export interface Space {
  /** A user's name, or `@` and a group's. */
  readonly name: string;
  readonly permissions: ReadonlySet<string>;
}

export interface Share {
  readonly id: string;
  readonly space: string;
  readonly kind: ShareKind;
  /** Id of the job, name of the deployment, path of the flow. */
  readonly name: string;
  readonly title: string;
  /** Of a flow that was renamed after it was shared: the deployment that it runs as. */
  readonly deployment: string;
  readonly to: string;
  readonly may: string;
  readonly by: string;
  /** What it gives its receiver within their role; empty for others. */
  readonly permissions: ReadonlySet<string>;
}

/** Where somebody belongs; outside of a hub there are no spaces. */
export interface Belonging {
  readonly user: string;
  readonly spaces: readonly Space[];
  /** Each thing once, with all that its shares give. */
  readonly shared: readonly Share[];
  /** Followed by `SPACE/JOB` it is the address of a report. */
  readonly reports: string;
}

export function parseBelonging(data: unknown): Belonging {
  const facts = isObject(data) ? data : {};
  const spaces = objects(facts['spaces']).map(space => ({
    name: textOf(space['name']),
    permissions: parsePermissions(space)
  }));
  const shared = joined(parseShares(facts['shared']));
  return { user: textOf(facts['user']), spaces, shared, reports: textOf(facts['reports']) };
}

export function parseShares(list: unknown): Share[] {
  return objects(list).flatMap(share => {
    const kind = KINDS.find(each => each === share['kind']);
    const text = (field: string): string => textOf(share[field]);
    if (!kind) return [];
    return {
      id: text('id'),
      space: text('space'),
      kind,
      name: text('name'),
      title: text('title'),
      deployment: text('deployment'),
      to: text('to'),
      may: text('may'),
      by: text('by'),
      permissions: parsePermissions(share)
    };
  });
}

/** The `permissions` of an answer. */
export function parsePermissions(data: unknown): ReadonlySet<string> {
  const list: unknown = isObject(data) ? data['permissions'] : null;
  return new Set(Array.isArray(list) ? list.map(textOf) : []);
}

/** The names of the groups' spaces in which one has a permission. */
export function groupsWith({ spaces }: Belonging, permission: string): string[] {
  return spaces
    .filter(({ name, permissions }) => name.startsWith('@') && permissions.has(permission))
    .map(({ name }) => name);
}

/** A thing may be shared with somebody and with their group; a report that can be run is its job. */
function joined(shares: readonly Share[]): Share[] {
  const things = new Map<string, Share>();
  for (const share of shares) {
    const kind = share.kind === 'report' && share.may !== 'look' ? 'job' : share.kind;
    const key = JSON.stringify([share.space, kind, share.name]);
    const before = things.get(key);
    const permissions = new Set([...(before?.permissions ?? []), ...share.permissions]);
    things.set(key, { ...share, kind, permissions });
  }
  return [...things.values()];
}

function objects(list: unknown): Readonly<Record<string, unknown>>[] {
  return Array.isArray(list) ? list.filter(isObject) : [];
}

/** Jupyter gives who comes with a token alone a random id in place of a name. */
export function ownerOf(name: unknown): string {
  return /^[0-9a-f]{32}$/.test(textOf(name)) ? '' : textOf(name);
}
