/** The Assistant panel: the conversation, or instructions for setting up a model. */

import { useEffect, useRef, useState, type JSX } from 'react';
import { useEditor, useLive, useSnapshot } from '../../../canvas/context.js';
import type { Graph } from '../../../canvas/graph.js';
import { Markdown } from '../../../canvas/Markdown.js';
import { configsOf } from '../../../model/configs.js';
import type { Json } from '../../../model/entry.js';
import { reasonOf } from '../../../model/reason.js';
import { hasAssistant, sessionOf, useSession } from './canvases.js';

const SETUP = `The Assistant uses your own chat model, local or hosted. Add one to this flow, or set one for all flows in \`vgd.toml\`:

\`\`\`
[assistant]
assistant_provider = "ollama"
assistant_model = "NAME"
\`\`\`

For a hosted provider, also set \`VGD_ASSISTANT_KEY\`.`;

interface Model {
  readonly id: string;
  readonly label: string;
}

/** The available models, or a message that explains why they are unknown. */
function useModels(): readonly Model[] | string {
  const { host, store, palette, scope } = useEditor();
  const [models, setModels] = useState<readonly Model[] | string>('Loading…');
  const inFlow = JSON.stringify(configsOf(useSnapshot(store).entries, palette, 'chat model'));
  const isOffered = hasAssistant(host);
  useEffect(() => {
    if (!isOffered) return;
    const flow = JSON.parse(inFlow) as Json;
    void Promise.all([host.ask('assistant.models', { flow }), sessionOf(scope)])
      .then(([answer]) => answer as unknown as Model[], reasonOf)
      .then(setModels);
  }, [host, scope, inFlow, isOffered]);
  return isOffered ? models : 'The Assistant needs a kernel. Open the flow in JupyterLab.';
}

export function AssistantPanel({ graph }: { readonly graph: Graph }): JSX.Element {
  const { live, actions } = useEditor();
  const session = useSession();
  const models = useModels();
  const [chosen, setChosen] = useState('');
  const [text, setText] = useState('');
  const hasErrors = useLive(
    live,
    now => now.failures().size > 0 || now.state().problems.some(each => each.severity === 'error')
  );
  const log = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (log.current) log.current.scrollTop = log.current.scrollHeight;
  }, [session?.state.step]);
  if (typeof models === 'string' || !session)
    return <p className="vgd-quiet">{typeof models === 'string' ? models : ''}</p>;
  const { turns, step, samples } = session.state;
  const model = models.find(({ id }) => id === chosen) ?? models[0];
  const send = (request: string): void => {
    if (!model || step || !request.trim()) return;
    if (request === text) setText('');
    void session.send(request, model.id);
  };
  const button = (label: string, request: string, isReady: boolean, tone = ''): JSX.Element => (
    <button
      type="button"
      className={`vgd-button ${tone}`}
      disabled={!isReady || step !== ''}
      onClick={() => {
        send(request);
      }}
    >
      {label}
    </button>
  );
  return (
    <div className="vgd-assistant" data-testid="assistant">
      <div ref={log} role="log" aria-label="Conversation" tabIndex={0}>
        {model ? null : (
          <>
            <Markdown source={SETUP} />
            <button
              type="button"
              className="vgd-button vgd-button-primary"
              onClick={() => actions.add('chat model')}
            >
              Add a chat model
            </button>
          </>
        )}
        {model && turns.length === 0 ? (
          <p>
            You review each change before it is applied. The model sees your nodes, column names and
            types, but no secrets.
          </p>
        ) : null}
        {turns.map(({ request, answer, error }, index) => (
          <article key={index}>
            <blockquote>{request}</blockquote>
            {answer === undefined ? null : <Markdown source={answer || 'Done.'} />}
            {error ? <p role="alert">{error}</p> : null}
          </article>
        ))}
        {step ? <p role="status">{step}…</p> : null}
      </div>
      <footer>
        {model ? (
          <>
            <div>
              {button('Explain selection', 'Explain the selected nodes.', graph.selected.size > 0)}
              {button('Fix errors', 'Fix the error of the last run.', hasErrors)}
            </div>
            <textarea
              aria-label="Request"
              placeholder="Describe what to build or change"
              rows={2}
              value={text}
              onChange={event => {
                setText(event.target.value);
              }}
              onKeyDown={event => {
                if (event.key !== 'Enter' || event.shiftKey) return;
                event.preventDefault();
                send(text);
              }}
            />
            <div>
              <select
                aria-label="Model"
                value={model.id}
                onChange={event => {
                  setChosen(event.target.value);
                }}
              >
                {models.map(({ id, label }) => (
                  <option key={id} value={id}>
                    {label}
                  </option>
                ))}
              </select>
              {step ? (
                <button
                  type="button"
                  className="vgd-button"
                  onClick={() => {
                    session.cancel();
                  }}
                >
                  Cancel
                </button>
              ) : (
                button('Send', text, text.trim() !== '', 'vgd-button-primary')
              )}
            </div>
          </>
        ) : null}
        <label title="Applies to the model and to MCP clients, until you close this canvas.">
          <input
            type="checkbox"
            checked={samples}
            onChange={event => {
              session.set({ samples: event.target.checked });
            }}
          />
          Share sample values and error messages
        </label>
      </footer>
    </div>
  );
}
