/** What other features may import. */

export { JobItem } from './JobItem.js';
export { JobsView } from './JobsView.js';
export { JobForm } from './form/JobForm.js';
export { JobsContext, JobsStore } from './store.js';
