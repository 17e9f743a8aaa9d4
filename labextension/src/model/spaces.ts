/** Parses a hub's spaces, shares and permissions (`GET /spaces`, `/shares`). */

import type * as Rest from '../generated/rest.js';
import { isObject, textOf } from './entry.js';

type WithPermissions<Item> = Omit<Item, 'permissions'> & {
  readonly permissions: ReadonlySet<string>;
};

/** Its name is a user's name, or `@` and a group's. */
export type Space = WithPermissions<Rest.Spaces['spaces'][number]>;

export type Share = WithPermissions<Rest.Share>;

/** A user's spaces and shares. There are no spaces outside a hub. */
export interface Membership extends Pick<Rest.Spaces, 'user' | 'reports'> {
  readonly spaces: readonly Space[];
  /** Each shared item once, with the union of its permissions. */
  readonly shared: readonly Share[];
}

/** @param data The answer of `GET /spaces`; null before there is one. */
export function parseMembership(data: unknown): Membership {
  const {
    user = '',
    reports = '',
    spaces = [],
    shared = []
  } = (data ?? {}) as Partial<Rest.Spaces>;
  return {
    user,
    reports,
    spaces: spaces.map(withPermissions),
    shared: joined(shared.map(withPermissions))
  };
}

export function withPermissions<Item extends object>(item: Item): WithPermissions<Item> {
  return { ...item, permissions: parsePermissions(item) };
}

/** The `permissions` of an answer. */
export function parsePermissions(data: unknown): ReadonlySet<string> {
  const list: unknown = isObject(data) ? data['permissions'] : null;
  return new Set(Array.isArray(list) ? list.map(textOf) : []);
}

/** The names of the groups' spaces in which one has a permission. */
export function groupsWith({ spaces }: Membership, permission: string): string[] {
  return spaces
    .filter(({ name, permissions }) => name.startsWith('@') && permissions.has(permission))
    .map(({ name }) => name);
}

/** Merges the user and group shares of one item. A runnable report counts as its job. */
function joined(shares: readonly Share[]): Share[] {
  const merged = new Map<string, Share>();
  for (const share of shares) {
    const kind = share.kind === 'report' && share.may !== 'look' ? 'job' : share.kind;
    const key = JSON.stringify([share.space, kind, share.name]);
    const before = merged.get(key);
    const permissions = new Set([...(before?.permissions ?? []), ...share.permissions]);
    merged.set(key, { ...share, kind, permissions });
  }
  return [...merged.values()];
}

/** The owner's name, or empty for the random ID that Jupyter gives to token-only users. */
export function ownerOf(name: unknown): string {
  return /^[0-9a-f]{32}$/.test(textOf(name)) ? '' : textOf(name);
}
