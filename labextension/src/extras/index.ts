/** The lazily loaded bundle with the large parts of the editor. */

import type { Extras } from '../canvas/extras.js';
import { codeEditor } from './codeEditor.js';
import { addFiles } from './droppedFiles.js';
import { fileList } from './fileList.js';
import { extrasFeatures } from '../generated/extras.js';

const extras: Extras = { codeEditor, fileList, addFiles };
Object.assign(extras, ...extrasFeatures);

export default extras;
