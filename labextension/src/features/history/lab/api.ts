/** The public API of the history feature for other features. */

export { FailureButton, MessageHistory, RunHistoryButtons } from './Buttons.js';
export { NodeComparison } from './NodeComparison.js';
