/** The entry point of the `vgd serve` editor. Backend: `vgd_kernel/features/nodered/editor`. */

export { openEditor } from './editor/Page.js';
