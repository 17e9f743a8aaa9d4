/** Exports the checks before a deploy, for other features' canvas code. */

export { deployChecked } from './deployChecks.js';
