/** Exports the Operations panel's extension list, hooks and components for other features. */

export { forecastFigure } from '../model/charts.js';
export type { OperationsEvent } from '../model/events.js';
export { ActionButton } from './ActionButton.js';
export { Plot } from './Plot.js';
export { EXTENSIONS, useOperations, useOperationsStore } from './store.js';
export { useRecording } from './useRecording.js';
