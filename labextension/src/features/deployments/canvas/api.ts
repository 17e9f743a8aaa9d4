/** The public API of the deployments feature for other features' canvas code. */

export { deployChecked } from './deployChecks.js';
