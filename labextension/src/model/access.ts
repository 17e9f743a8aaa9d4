/** Formats the resources that a flow accesses and its sandbox grants, and adds missing grants. */

import type * as Rest from '../generated/rest.js';

export type Line = readonly [label: string, value: string];

function lines(lists: readonly (readonly [string, readonly string[]])[]): Line[] {
  return lists.flatMap(([label, values]) =>
    values.length > 0 ? [[label, [...new Set(values)].join(', ')] as const] : []
  );
}

export function reachLines(reach: Rest.Reach): Line[] {
  const unnamed = (kind: 'files' | 'network'): string[] =>
    reach.nodes
      .filter(node => node.kinds.includes(kind))
      .filter(node => (kind === 'files' ? [...node.read, ...node.write] : node.hosts).length === 0)
      .map(node => node.label ?? (node.name || node.type));
  return lines([
    ['Reads', reach.read],
    ['Writes', reach.write],
    ['Accesses other files via', unnamed('files')],
    ['Connects to', reach.hosts],
    ['Other network access via', unnamed('network')],
    ['Starts programs via', reach.processes],
    ['Undeclared access', reach.undeclared]
  ]);
}

function named(path: string): string {
  return path === '.' ? 'the root folder' : path;
}

export function accessLines(sandbox: Rest.Sandbox): Line[] {
  if (!sandbox.enabled)
    return [['Sandbox', 'Off: the flow has the full permissions of its user account.']];
  return [
    ['Sandbox', sandbox.required ? 'On, required by the administrator' : 'On'],
    ...lines([
      ['Can read', sandbox.read.map(named)],
      ['Can write', sandbox.write.map(named)],
      ['Can connect to', sandbox.hosts],
      ['Unrestricted node types', sandbox.nodes]
    ])
  ];
}

const LISTS = { read: 'read', write: 'write', host: 'hosts', node: 'nodes' } as const;

export type Refusal = Rest.Reach['refused'][number];

/** The grants with the one that lifts a refusal. */
export function withGrant(grants: Rest.Grants, { kind, value }: Refusal): Rest.Grants {
  return { ...grants, [LISTS[kind]]: [...(grants[LISTS[kind]] ?? []), value] };
}
