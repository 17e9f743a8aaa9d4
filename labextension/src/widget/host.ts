/** The canvas host of the notebook widget: sends commands and requests to the kernel's comm. */

import { SCHEDULING, type Host, type DeploymentName } from '../canvas/host.js';
import { isObject, textOf, type JsonObject } from '../model/entry.js';
import type { Presence } from '../model/presence.js';
import { kernelHistory } from './history.js';
import { loadExtras } from './assets.js';
import { textTrait, type WidgetModel } from './model.js';

export function hostOf(
  model: WidgetModel,
  command: (name: string, rest?: JsonObject) => void,
  ask: Host['ask'],
  presence: Presence | null,
  onChange: () => void
): Host {
  const names: unknown = model.get('commands');
  const offered = new Set<unknown>(Array.isArray(names) ? names : []);
  const placement = async (): Promise<JsonObject> => {
    const response = await ask('hosting.placement');
    return isObject(response) ? response : {};
  };
  // shows an existing deployment right away; fails harmlessly without a server
  placement().catch(() => undefined);
  const capabilities = {
    run: offered.has('run'),
    stop: offered.has('stop'),
    press: offered.has('press'),
    deploy: offered.size > 0,
    parts: offered.has('run'),
    inspect: offered.size > 0,
    test: offered.size > 0,
    schedule: true,
    copies: offered.size > 0
  };
  const spaces = async (): Promise<{ space: string; groups: string[] }> => {
    const answer = await ask('hosting.spaces');
    const { space, groups, refused } = isObject(answer) ? answer : {};
    if (Array.isArray(refused) && refused.length > 0) {
      capabilities.deploy &&= !refused.includes('deployments:change');
      capabilities.schedule = !refused.includes('jobs:change');
      onChange();
    }
    return { space: textOf(space), groups: Array.isArray(groups) ? groups.map(textOf) : [] };
  };
  spaces().catch(() => undefined);
  return {
    title: textTrait(model, 'title'),
    keepKeys: true,
    capabilities,
    run: options => {
      command('run', { ...options });
    },
    stop: () => {
      command('stop');
    },
    press: node => {
      command('press', { node });
    },
    send: (node, msg) => {
      command('send', { node, msg });
    },
    runPart: (node, part, msg) => {
      command('run-part', { node, part, msg });
    },
    update: () => {
      command('update');
    },
    deploy: () => {
      command('deploy');
    },
    placing: {
      placement,
      spaces,
      naming: async space =>
        (await ask(
          'hosting.naming',
          space === undefined ? {} : { space }
        )) as unknown as DeploymentName,
      deploy: (chosen, rollout, space, access, name) => {
        command('deploy', {
          placement: chosen,
          rollout,
          ...access,
          ...(name ? { name } : {}),
          ...(space === undefined ? {} : { space })
        });
      },
      endRollout: verb => {
        command('end-rollout', { verb });
      },
      labels: async () => {
        const response = await ask('hosting.labels');
        const pairs = Array.isArray(response) ? response.filter(Array.isArray) : [];
        return pairs.map(([key, value]) => [textOf(key), textOf(value)] as const);
      }
    },
    schedule: async () => {
      const path = textOf(await ask('hosting.file'));
      const about = { detail: { path }, bubbles: true, cancelable: true };
      return !document.dispatchEvent(new CustomEvent(SCHEDULING, about)); // canceled if handled
    },
    ask,
    ...(presence ? { presence } : {}),
    extras: () => loadExtras(model),
    history: kernelHistory(ask)
  };
}
