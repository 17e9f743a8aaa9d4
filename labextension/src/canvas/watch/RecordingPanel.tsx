/** The Replay panel, which records a run and steps through it on the canvas. */

import { useCallback, useEffect, useRef, useState, type JSX } from 'react';
import { NO_RECORDING, parseRecording } from '../../model/debugger.js';
import { isObject, textOf, type Json } from '../../model/entry.js';
import { nodeLabel } from '../../model/labels.js';
import { summarize } from '../../model/value.js';
import { CommandButton } from '../CommandButton.js';
import { useEditor, useLive, useSnapshot } from '../context.js';
import { VirtualList } from '../debug/VirtualList.js';
import { ToolButton } from '../ToolButton.js';
import { ValueTree } from '../values/ValueTree.js';
import { askOrNotify, askRecording } from './requests.js';
import { showStep, testOfRecording } from './testsAndReplay.js';
import { useScopes } from './useScopes.js';

/** Steps of a recording that are listed. */
const LISTED = 10_000;

const REFRESH_MS = 1000;

interface Step {
  readonly step: number;
  readonly time: number;
  readonly node: string;
  readonly source: string;
  readonly value: unknown;
}

export function RecordingPanel(): JSX.Element {
  const { host, live, scope } = useEditor();
  const recording = useLive(live, store => store.recording(), 'recording');
  const moment = useLive(live, store => store.moment(), 'moment');
  const [steps, setSteps] = useState<readonly Step[]>([]);

  const refresh = useCallback(async (): Promise<void> => {
    try {
      live.setRecording(parseRecording(await host.ask('record.state')));
    } catch {
      live.setRecording(NO_RECORDING); // a deployment that does not run has none
    }
  }, [host, live]);
  useEffect(() => {
    void refresh();
  }, [refresh]);
  useEffect(() => {
    if (!recording.running) return;
    const timer = setInterval(() => void refresh(), REFRESH_MS);
    return () => {
      clearInterval(timer);
    };
  }, [recording.running, refresh]);
  useEffect(() => {
    if (recording.running) return;
    if (recording.steps === 0) setSteps([]);
    else {
      void askOrNotify(host, live, 'record.steps', { start: 0, count: LISTED }).then(response => {
        setSteps(stepsOf(response));
      });
    }
  }, [host, live, recording]);
  useEffect(
    () => () => {
      live.setMoment(null);
    },
    [live]
  );

  const go = (to: number): void => void showStep(scope(), to);
  const step = moment?.step ?? 0;
  return (
    <div
      className="vgd-panel-column"
      onKeyDown={event => {
        if (event.target instanceof HTMLInputElement && event.target.type !== 'range') return;
        if (event.key === 'ArrowRight' || event.key === 'ArrowDown') go(step + 1);
        else if (event.key === 'ArrowLeft' || event.key === 'ArrowUp') go(step - 1);
        else return;
        event.preventDefault();
        event.stopPropagation();
      }}
    >
      <Tools steps={recording.steps} running={recording.running} refresh={refresh} />
      {recording.running ? (
        <p className="vgd-recording" role="status" data-testid="recording-state">
          <i /> Recording… {recording.steps} steps
        </p>
      ) : null}
      {!recording.running && recording.steps === 0 ? (
        <p className="vgd-panel-hint">
          Click Record, send some messages, then click Stop to replay the run step by step. The
          canvas shows the counts, messages, and context data at each step.
        </p>
      ) : null}
      {!recording.running && recording.steps > 0 ? (
        <>
          <div className="vgd-timeline">
            <CommandButton id="record-first" />
            <CommandButton id="record-back" />
            <input
              type="range"
              min={0}
              max={recording.steps}
              value={step}
              aria-label="Recording step"
              data-testid="record-slider"
              onChange={event => {
                go(Number(event.target.value));
              }}
            />
            <CommandButton id="record-forward" />
            <output data-testid="record-step">
              {step} / {recording.steps}
            </output>
          </div>
          <Shown />
          <VirtualList
            keys={steps.map(each => each.step)}
            label="Steps"
            testId="record-steps"
            role="group"
            reveal={step > 0 ? step - 1 : undefined}
            render={index => {
              const each = steps[index];
              return each ? (
                <StepLine
                  each={each}
                  shown={each.step === step}
                  onShow={() => {
                    go(each.step);
                  }}
                />
              ) : null;
            }}
          />
        </>
      ) : null}
    </div>
  );
}

function Tools(props: {
  readonly steps: number;
  readonly running: boolean;
  readonly refresh: () => Promise<void>;
}): JSX.Element {
  const { host, live, scope } = useEditor();
  const file = useRef<HTMLInputElement>(null);
  const save = async (): Promise<void> => {
    const text = await askOrNotify(host, live, 'record.text');
    if (typeof text === 'string') download(`${host.title || 'flow'}.recording.json`, text);
  };
  const load = async (chosen: File | undefined): Promise<void> => {
    if (chosen) await askRecording(host, live, 'record.load', { text: await chosen.text() });
  };
  const done = props.steps > 0 && !props.running;
  return (
    <div className="vgd-panel-tools">
      <button
        type="button"
        className={`vgd-button${props.running ? '' : ' vgd-button-record'}`}
        data-testid="record-toggle"
        onClick={() => {
          live.setMoment(null);
          void askRecording(host, live, props.running ? 'record.stop' : 'record.start');
        }}
      >
        {props.running ? 'Stop' : 'Record'}
      </button>
      <span className="vgd-spring" />
      <button
        type="button"
        className="vgd-button"
        disabled={!done}
        data-testid="record-to-test"
        onClick={() => void testOfRecording(scope())}
      >
        Create test case
      </button>
      <ToolButton
        name="record-save"
        icon="download"
        label="Save recording to file"
        disabled={!done}
        onClick={() => void save()}
      />
      <ToolButton
        name="record-load"
        icon="folder"
        label="Load recording from file"
        onClick={() => file.current?.click()}
      />
      <input
        ref={file}
        type="file"
        accept=".json"
        hidden
        data-testid="record-file"
        onChange={event => {
          void load(event.target.files?.[0]);
          event.target.value = '';
        }}
      />
    </div>
  );
}

/** The message that was delivered in the step that is shown, and the contexts then. */
function Shown(): JSX.Element | null {
  const { live } = useEditor();
  const moment = useLive(live, store => store.moment(), 'moment');
  const scopes = useScopes();
  if (!moment) return null;
  const { delivery, context } = moment;
  const place = (scope: string): string => {
    const { kind, name } = scopes(scope);
    return `${kind.toLowerCase()} ${name}`.trim();
  };
  return (
    <div className="vgd-moment" data-testid="record-moment">
      {delivery ? (
        <ValueTree
          key={moment.step}
          value={delivery.msg}
          name="msg"
          path={['msg']}
          source={delivery.ref === null ? undefined : { ref: delivery.ref, path: ['msg'] }}
          open
        />
      ) : (
        <p className="vgd-quiet">Start of the recording. No messages have been sent yet.</p>
      )}
      {context.map(({ scope, key, value }) => (
        <ValueTree key={`${scope}/${key}`} value={value} name={`${place(scope)} · ${key}`} />
      ))}
    </div>
  );
}

function StepLine(props: {
  readonly each: Step;
  readonly shown: boolean;
  readonly onShow: () => void;
}): JSX.Element {
  const { store, palette } = useEditor();
  const { byId } = useSnapshot(store);
  const name = (id: string): string => {
    const entry = byId.get(id);
    return entry ? nodeLabel(entry, palette.get(entry.type)) : id;
  };
  const { step, time, node, source, value } = props.each;
  return (
    <button
      type="button"
      className="vgd-step"
      aria-current={props.shown ? 'step' : undefined}
      data-testid={`step-${step}`}
      onClick={props.onShow}
    >
      <span className="vgd-step-number">{step}</span>
      <span className="vgd-step-place">
        {source ? `${name(source)} → ` : ''}
        <b>{name(node)}</b>
      </span>
      <span className="vgd-glance">{value === null ? '' : summarize(value, 40)}</span>
      <time>{time.toFixed(3)} s</time>
    </button>
  );
}

function stepsOf(answer: Json): Step[] {
  const list: unknown = answer;
  if (!Array.isArray(list)) return [];
  return list.filter(isObject).map(item => ({
    step: Number(item['step']),
    time: Number(item['time']),
    node: textOf(item['node']),
    source: textOf(item['source']),
    value: item['value']
  }));
}

function download(name: string, text: string): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([text], { type: 'application/json' }));
  link.download = name;
  link.click();
  URL.revokeObjectURL(link.href);
}
