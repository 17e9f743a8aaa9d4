/** The public API of the monitoring feature for other features. */

export { outlook } from '../model/charts.js';
export type { Happening } from '../model/happenings.js';
export { Ask } from './Ask.js';
export { Plot } from './Plot.js';
export { EXTENSIONS, useOperations, useOperationsStore } from './store.js';
export { useRecording } from './useRecording.js';
