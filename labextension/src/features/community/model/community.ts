/** Parses community node packages, and finds a flow's missing packages and dashboards. */

import { isObject, textOf, type Entry } from '../../../model/entry.js';
import { missingTypes } from '../../../model/packages.js';
import type { Palette } from '../../../model/palette.js';

export interface Package {
  readonly name: string;
  /** Empty if the registry was not queried. */
  readonly version: string;
  readonly description: string;
  readonly licence: string;
  readonly deprecated: string;
  readonly needs: readonly string[];
  /** Downloads in a week; null: not known. */
  readonly weekly: number | null;
  /** Why it cannot be installed. */
  readonly problem: string;
  /** Install scripts that were not approved, each as `package: command`. */
  readonly skippedScripts: readonly string[];
}

export interface Installation {
  readonly state: string;
  readonly packages: readonly string[];
  readonly text: string;
  readonly installed: readonly Package[];
  readonly errors: readonly string[];
}

/** A page that nodes of a flow serve. */
export interface FlowPage {
  readonly title: string;
  readonly path: string;
  /** One of the nodes that serve it. */
  readonly node: string;
}

function texts(data: unknown): string[] {
  return Array.isArray(data) ? data.map(textOf) : [];
}

export function parsePackages(data: unknown): Package[] {
  return (Array.isArray(data) ? data : []).filter(isObject).map(each => ({
    name: textOf(each['name']),
    version: textOf(each['version']),
    description: textOf(each['description']),
    licence: textOf(each['licence']),
    deprecated: textOf(each['deprecated']),
    needs: texts(each['needs']),
    weekly: typeof each['weekly'] === 'number' ? each['weekly'] : null,
    problem: textOf(each['problem']),
    skippedScripts: texts(each['skippedScripts'])
  }));
}

export function parseInstallation(data: unknown): Installation {
  const status = isObject(data) ? data : {};
  return {
    state: textOf(status['state']),
    packages: texts(status['packages']),
    text: textOf(status['text']),
    installed: parsePackages(status['installed']),
    errors: texts(status['errors'])
  };
}

/**
 * Returns a flow's missing packages, and the node types without a known package.
 *
 * If some types are unknown, the module list of a Node-RED export is used too. Mirrors
 * `vgd_kernel/features/community/palette/missing_packages.py`.
 */
export function neededPackages(
  entries: readonly Entry[],
  palette: Palette
): { readonly packages: string[]; readonly types: string[] } {
  const missing = [...missingTypes(entries, palette)].filter(([type]) => type !== 'global-config');
  const types = missing.filter(([, name]) => !name).map(([type]) => type);
  const listed = entries.flatMap(({ type, modules }) =>
    types.length > 0 && type === 'global-config' && isObject(modules) ? Object.keys(modules) : []
  );
  const installed = new Set([...palette.values()].map(type => type.package));
  const names = new Set([...missing.map(([, name]) => name), ...listed]);
  return { packages: [...names].filter(name => name && !installed.has(name)), types };
}

/** The dashboards and maps of a flow. */
export function pagesOf(entries: readonly Entry[]): FlowPage[] {
  const pages = new Map<string, FlowPage>();
  const add = (title: string, path: string, node: Entry | undefined): void => {
    const plain = `/${path.replaceAll(/^\/+|\/+$/g, '')}`;
    if (node && !pages.has(plain)) pages.set(plain, { title, path: plain, node: node.id });
  };
  const widget = (prefix: string): Entry | undefined =>
    entries.find(entry => entry.type.startsWith(prefix) && 'wires' in entry);
  for (const entry of entries) {
    const [name, path] = [textOf(entry['name']), textOf(entry['path'])];
    if (entry['d'] === true) continue;
    if (entry.type === 'ui-base') add(name || 'Dashboard', path || 'dashboard', widget('ui-'));
    else if (entry.type === 'ui_tab') add(name || 'Dashboard', 'ui', widget('ui_'));
    else if (entry.type === 'worldmap') add(name || 'World map', path || 'worldmap', entry);
  }
  return [...pages.values()];
}
