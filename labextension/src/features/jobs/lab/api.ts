/** Exports the Jobs panel's view, job row, form and store for other features. */

export { JobItem } from './JobItem.js';
export { JobsView } from './JobsView.js';
export { JobForm } from './form/JobForm.js';
export { JobsContext, JobsStore } from './store.js';
