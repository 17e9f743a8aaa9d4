/** Derives, validates and suggests the deployment name of a flow file. */

import type * as Rest from '../../../generated/rest.js';

/** `flows/first.flow.json` is deployed as `first`. */
export function deploymentName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1).replace(/(\.flow)?\.json$/, '');
}

/**
 * The name of a file's deployment, given the server's deployments.
 *
 * A renamed file keeps the deployment that names it as its source. If the usual name belongs to
 * another file, this one gets a numbered name, so that deploying it does not replace the other.
 */
export function deploymentOf(
  path: string,
  deployments: readonly Pick<Rest.Deployment, 'name' | 'source'>[]
): string {
  const sources = new Map(deployments.map(each => [each.name, each.source ?? '']));
  const usual = deploymentName(path);
  const own = [...sources.keys()].filter(name => sources.get(name) === path);
  if (own.includes(usual)) return usual;
  // stages are called NAME.STAGE, and have the source of NAME
  const [only, ...others] = own.filter(
    name => ![...sources.keys()].some(other => name.startsWith(`${other}.`))
  );
  if (only !== undefined && others.length === 0) return only;
  const source = sources.get(usual) ?? '';
  // `flow.save()` writes a notebook's flow into a file beside it
  const isExport = !source.endsWith('.json') && folderOf(source) === folderOf(path);
  if (!source || isExport) return usual;
  let number = 2;
  while (![undefined, path].includes(sources.get(`${usual}-${number}`))) number += 1;
  return `${usual}-${number}`;
}

function folderOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/') + 1);
}

/** Why a name is not allowed (`NAME_RULE` in `features/deployments/service.py`). */
export function checkName(name: string): string | undefined {
  if (/^[a-z\d][\w.-]{0,62}$/i.test(name)) return undefined;
  return 'Use 1 to 63 letters, digits, periods, hyphens or underscores, starting with a letter or digit.';
}

/** Turns a flow's name into a valid deployment name. */
export function suggestedName(name: string): string {
  const plain = name.normalize('NFKD').replaceAll(/\p{M}/gu, '');
  const allowed = plain.replaceAll(/[^\w.-]+/g, '-').replaceAll(/^[._-]+|-+$/g, '');
  return checkName(name) === undefined ? name : allowed.slice(0, 63) || 'flow';
}
