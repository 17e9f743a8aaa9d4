/** Decides whether a notebook may build flows, before the kernel can know. */

import type { ISharedNotebook } from '@jupyter/ydoc';
import { textOf } from '../../model/entry.js';
import { objectOf } from './messages.js';

/** The package's module, magics and class as whole names, or a line that starts with `flow`. */
const PACKAGE_NAMES = /\b(?:vgd|vgd_kernel|Flow)\b|^(?:%%)?flow\b/m;

/** True also if the notebook does not name its language. */
export function isPython(notebook: ISharedNotebook): boolean {
  const language =
    textOf(objectOf(notebook.getMetadata('kernelspec'))['language']) ||
    textOf(objectOf(notebook.getMetadata('language_info'))['name']);
  return language === '' || language.toLowerCase().startsWith('python');
}

export function usesPackage(source: string): boolean {
  return PACKAGE_NAMES.test(source);
}
