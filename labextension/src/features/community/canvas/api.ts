/** Exports the event that opens a dashboard page, for other features. */

export { OPENING_PAGE, type PageRequest } from './events.js';
