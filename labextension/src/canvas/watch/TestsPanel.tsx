/** The Tests panel, which runs and edits a flow's test cases and shows their failures. */

import { useState, type JSX } from 'react';
import {
  isObject,
  tabOf,
  textOf,
  type Entry,
  type Json,
  type JsonObject
} from '../../model/entry.js';
import {
  putTest,
  removeTest,
  testsOf,
  testText,
  type FlowTest,
  type TestResult
} from '../../model/pins.js';
import { useEditor, useSnapshot } from '../context.js';
import { Icon } from '../icons.js';
import { ToolButton } from '../ToolButton.js';
import { ValueTree } from '../values/ValueTree.js';
import { JsonDraft } from './JsonDraft.js';
import { runTests } from './testsAndReplay.js';

/** A template test case for the nodes of the current tab. */
function newTest(nodes: readonly Entry[]): JsonObject {
  const nameOf = (type: string): string => {
    const node = nodes.find(each => each.type === type) ?? nodes[0];
    return node ? textOf(node['name']) || node.id : 'node name';
  };
  return {
    name: 'describe the expected behavior',
    given: [{ node: nameOf('inject'), msg: { payload: 1 } }],
    expect: [{ node: nameOf('debug'), messages: [{ payload: 1 }] }]
  };
}

export function TestsPanel(): JSX.Element {
  const { store, host, scope, ui } = useEditor();
  const { playing, verdicts } = ui.testRun;
  const tests = testsOf(useSnapshot(store).entries);
  const [editing, setEditing] = useState<{ readonly test: FlowTest | null } | null>(null);
  const known = tests.flatMap(({ name }) => verdicts.get(name) ?? []);
  const passed = known.filter(result => result.passed).length;
  if (editing) {
    return (
      <TestEditor
        test={editing.test}
        onDone={() => {
          setEditing(null);
        }}
      />
    );
  }
  return (
    <>
      <div className="vgd-panel-tools">
        <button
          type="button"
          className="vgd-button vgd-button-accent"
          disabled={!host.capabilities.test || tests.length === 0 || playing}
          data-testid="tests-run"
          onClick={() => {
            runTests(scope(), null);
          }}
        >
          <Icon name="run" size={11} /> {playing ? 'Running…' : 'Run all'}
        </button>
        {known.length > 0 ? (
          <span
            className="vgd-verdict"
            data-passed={passed === known.length}
            role="status"
            data-testid="tests-verdict"
          >
            {passed} passed, {known.length - passed} failed
          </span>
        ) : null}
        <span className="vgd-spring" />
        <ToolButton
          name="tests-add"
          icon="plus"
          label="New test case"
          onClick={() => {
            setEditing({ test: null });
          }}
        />
      </div>
      <div className="vgd-panel-body vgd-log" data-testid="tests-panel">
        {tests.length === 0 ? (
          <p className="vgd-panel-hint">
            No test cases yet. Write one, or create one from a recording. Test cases are saved with
            the flow, and you can also run them with <code>vgd test FILE</code> or{' '}
            <code>flow.test()</code>.
          </p>
        ) : null}
        {tests.map(test => (
          <TestCase
            key={`${test.tab}/${test.index}`}
            test={test}
            result={verdicts.get(test.name)}
            playing={playing}
            onPlay={() => {
              runTests(scope(), [test.name]);
            }}
            onEdit={() => {
              setEditing({ test });
            }}
          />
        ))}
      </div>
    </>
  );
}

function TestCase(props: {
  readonly test: FlowTest;
  readonly result: TestResult | undefined;
  readonly playing: boolean;
  readonly onPlay: () => void;
  readonly onEdit: () => void;
}): JSX.Element {
  const { test, result } = props;
  const { store, host } = useEditor();
  const state = result ? (result.passed ? 'passed' : 'failed') : 'unknown';
  return (
    <article className="vgd-test" data-state={state} data-testid={`test-${test.index}`}>
      <header>
        <i className="vgd-test-mark" role="img" aria-label={state}>
          {result ? (result.passed ? '✓' : '✗') : '○'}
        </i>
        <b>{test.name || '(unnamed)'}</b>
        <span className="vgd-line-tools">
          {host.capabilities.test ? (
            <button
              type="button"
              title="Run this test case"
              aria-label={`Run ${test.name}`}
              disabled={props.playing}
              onClick={props.onPlay}
            >
              <Icon name="run" size={11} />
            </button>
          ) : null}
          <button
            type="button"
            title="Edit"
            aria-label={`Edit ${test.name}`}
            data-testid="test-edit"
            onClick={props.onEdit}
          >
            <Icon name="pencil" size={12} />
          </button>
          <button
            type="button"
            title="Delete"
            aria-label={`Delete ${test.name}`}
            data-testid="test-delete"
            onClick={() => {
              store.change(writer => {
                removeTest(writer, test);
              });
            }}
          >
            <Icon name="trash" size={12} />
          </button>
        </span>
      </header>
      {result && !result.passed ? (
        <div className="vgd-failures">
          {result.failures.map((line, index) => (
            <pre key={index} className="vgd-plain">
              {line}
            </pre>
          ))}
          {Object.entries(result.arrived).map(([node, messages]) => (
            <ValueTree key={node} name={`received by ${node}`} value={messages} />
          ))}
        </div>
      ) : null}
    </article>
  );
}

function TestEditor(props: {
  readonly test: FlowTest | null;
  readonly onDone: () => void;
}): JSX.Element {
  const { store, ui } = useEditor();
  const nodes = store.getSnapshot().entries.filter(entry => tabOf(entry) === ui.tab);
  return (
    <div className="vgd-panel-column vgd-test-editor">
      <JsonDraft
        text={testText(props.test?.raw ?? newTest(nodes))}
        label="Test case as JSON"
        hint={HINT}
        name="test"
        save="test-save"
        check={checkTest}
        onSave={read => {
          store.change(writer => {
            putTest(writer, read as JsonObject, props.test ?? undefined);
          });
          props.onDone();
        }}
        onCancel={props.onDone}
      />
    </div>
  );
}

const HINT =
  'given: input messages by node ID or name; expect: expected messages (mode: subset, exact ' +
  'or contains) or count. Optional: within_s, stub, ignore, errors.';

/** Checks the shape of a test case. Its fields are validated when it runs. */
function checkTest(value: Json): string {
  if (!isObject(value)) return 'Enter a JSON object with the keys name, given, and expect.';
  return textOf(value['name']) ? '' : 'Enter a name for the test case.';
}
