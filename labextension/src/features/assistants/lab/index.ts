/**
 * The JupyterLab plugin that lets MCP clients (`vgd mcp`) read this page's open flows and propose
 * edits, over a WebSocket to the server.
 */

import type { JupyterFrontEndPlugin } from '@jupyterlab/application';
import type { Contents } from '@jupyterlab/services';
import { Api } from '../../../lab/api.js';
import type { LabFeature } from '../../../lab/features.js';
import type { JsonObject } from '../../../model/entry.js';
import { reasonOf } from '../../../model/reason.js';
import { CANVASES, sessionOf, subscribe } from '../canvas/canvases.js';

const RETRY_MS = { first: 2000, longest: 60_000 };

interface Request {
  readonly id: string;
  readonly canvas: string;
  readonly edit: JsonObject | null;
}

async function answer({ id, canvas, edit }: Request): Promise<JsonObject> {
  const scope = CANVASES.get(canvas);
  if (!scope) return { id, error: 'The user has closed this flow.' };
  try {
    return { id, value: await (await sessionOf(scope)).serve(edit) };
  } catch (error) {
    return { id, error: reasonOf(error) };
  }
}

/** Connects when the first canvas opens, and keeps the server's list of canvases up to date. */
function link(api: Api, contents: Contents.IManager): void {
  let socket: WebSocket | null = null;
  let announced = '';
  let delayMs = RETRY_MS.first;
  const announce = (): void => {
    if (CANVASES.size > 0) socket ??= connect();
    const titles = [...CANVASES].map(([id, scope]) => [id, scope().host.title] as const);
    const frame = JSON.stringify({ canvases: Object.fromEntries(titles) });
    if (socket?.readyState !== WebSocket.OPEN || frame === announced) return;
    announced = frame;
    socket.send(frame);
  };
  const connect = (): WebSocket => {
    const opened = api.socket(['canvases', 'link']);
    opened.addEventListener('open', () => {
      announced = '';
      delayMs = RETRY_MS.first;
      announce();
    });
    opened.addEventListener('message', ({ data }) => {
      void answer(JSON.parse(String(data)) as Request).then(frame => {
        opened.send(JSON.stringify(frame));
      });
    });
    opened.addEventListener('close', () => {
      setTimeout(() => {
        socket = null;
        announce();
      }, delayMs);
      delayMs = Math.min(delayMs * 2, RETRY_MS.longest);
    });
    return opened;
  };
  subscribe(announce);
  // A renamed document takes its new title from the same signal.
  contents.fileChanged.connect(() => setTimeout(announce));
  announce();
}

const plugin: JupyterFrontEndPlugin<void> = {
  id: '@visualgriddev/labextension:assistants',
  description: 'Lets MCP clients propose changes to open flows.',
  autoStart: true,
  activate: app => {
    link(new Api(app.serviceManager.serverSettings), app.serviceManager.contents);
  }
};

export default { plugins: [plugin], kernelQuestions: ['assistant.'] } satisfies LabFeature;
