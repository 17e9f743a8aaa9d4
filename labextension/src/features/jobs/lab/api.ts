/** The public API of the jobs feature for other features. */

export { JobItem } from './JobItem.js';
export { JobsView } from './JobsView.js';
export { JobForm } from './form/JobForm.js';
export { JobsContext, JobsStore } from './store.js';
