import { describe, expect, it, vi } from 'vitest';
import { isFlowText } from '../../../labextension/src/model/detectFlow.js';

const TAB = '{"id": "t", "type": "tab", "label": "Main"}';
const NODE = '{"id": "n", "type": "debug", "z": "t", "wires": []}';

describe('a JSON file is a flow', () => {
  it.each([
    ['when Node-RED wrote its tabs', `[${TAB}]`],
    ['when nodes were exported alone', `[${NODE}]`],
    ['with a byte order mark and line ends', `\uFEFF\r\n[\r\n${TAB}]`],
    ['as the admin API answers it', `{"flows": [${TAB}], "rev": "1"}`]
  ])('%s', (_when, text) => {
    expect(isFlowText(text)).toBe(true);
  });
});

describe('a JSON file is no flow', () => {
  it.each([
    ['when it is broken', `[${TAB}, {"id":`],
    ['when it is empty', '[]'],
    ['when it lists other things', '[{"id": "1", "type": "invoice", "wires": "none"}]'],
    ['when its tabs are those of a program', '[{"id": "1", "type": "tab", "url": "x"}]'],
    ['when it is GeoJSON', '[{"type": "Feature", "id": "1", "geometry": null}]'],
    ['when it holds the credentials of flows', '{"$": "f00"}']
  ])('%s', (_when, text) => {
    expect(isFlowText(text)).toBe(false);
  });

  it('and a large one is not read for it', () => {
    const parse = vi.spyOn(JSON, 'parse');
    expect(isFlowText(`[${'{"id": "1", "type": "row"},'.repeat(5000)}${TAB}]`)).toBe(false);
    expect(parse).not.toHaveBeenCalled();
  });
});
