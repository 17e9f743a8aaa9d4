/** The public API of the community feature for other features. */

export { OPENING_PAGE, type PageRequest } from './events.js';
