/** Which deployment belongs to a flow file. */

import type * as Rest from '../../../generated/rest.js';

/** `flows/first.flow.json` is deployed as `first`. */
export function deploymentName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1).replace(/(\.flow)?\.json$/, '');
}

/**
 * The name of a file's deployment, given the server's deployments.
 *
 * A renamed file keeps the deployment that names it as its source. A new file with the old name
 * gets a numbered name, so that deploying it does not replace the other.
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
  if (!source.endsWith('.json') || deploymentName(source) === usual) return usual;
  let number = 2;
  while (![undefined, path].includes(sources.get(`${usual}-${number}`))) number += 1;
  return `${usual}-${number}`;
}
