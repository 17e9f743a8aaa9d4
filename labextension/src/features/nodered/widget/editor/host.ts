/** The canvas host of the served editor. It answers credential requests locally, from the draft. */

import type { Extras } from '../../../../canvas/extras.js';
import type { Host } from '../../../../canvas/host.js';
import { isObject, textOf, type Json, type JsonObject } from '../../../../model/entry.js';
import type { About, EditorSession } from './session.js';

export function hostOf(session: EditorSession, about: About): Host {
  const nothing = (): void => undefined;
  const send = (node: string, msg: JsonObject = {}): void => {
    session.ask('node.send', { node, msg }).catch(session.report);
  };
  return {
    title: about.title,
    keepKeys: false,
    ...(about.mayEdit ? {} : { readOnly: 'You do not have permission to edit these flows.' }),
    // `tools.tsx` has the commands that deploy, start and stop
    capabilities: {
      run: false,
      stop: false,
      deploy: false,
      press: about.mayInject,
      inspect: true,
      pin: false,
      files: about.mayEdit && about.readsFiles
    },
    run: nothing,
    stop: nothing,
    runPart: nothing,
    deploy: nothing,
    press: node => {
      if (session.draft.isEdited) {
        session.live.say(
          'warn',
          'The deployed flows were triggered, without your undeployed changes.'
        );
      }
      send(node);
    },
    send,
    ask: (question, args = {}) => answer(session, question, args),
    extras: async () => {
      const { href } = new URL('extras.js', session.client.base);
      return ((await import(href)) as { default: Extras }).default;
    }
  };
}

async function answer(session: EditorSession, question: string, args: JsonObject): Promise<Json> {
  const { draft } = session;
  const texts = (name: string) => (args[name] ?? {}) as Record<string, string>;
  switch (question) {
    case 'editor.secrets.set':
      draft.setSecrets(textOf(args['node']), texts('values'));
      session.update();
      return null;
    case 'editor.secrets.copy':
      return Object.fromEntries(
        Object.entries(texts('nodes')).map(([id, place]) => [id, draft.copySecrets(id, place)])
      );
    case 'editor.choices': {
      const id = isObject(args['entry']) ? textOf(args['entry']['id']) : '';
      const secrets = { ...draft.typedSecrets(id), ...texts('secrets') };
      return session.ask(question, { ...args, secrets });
    }
    case 'hosting.name':
      return '';
    default:
      return session.ask(question, args);
  }
}
