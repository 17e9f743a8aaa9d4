/** Exports the buttons that open stored runs, and the node comparison, for other features. */

export { FailureButton, MessageHistory, RunHistoryButtons } from './Buttons.js';
export { NodeComparison } from './NodeComparison.js';
