/**
 * The only import from jupyter-collaboration: a token, which is null where it is not installed.
 *
 * `package.json` shares our copy of its package as version 0.0.0, so that it never replaces the
 * installed one. Before version 4, that one lacks the token.
 */

import { ICollaborativeContentProvider as Provider } from '@jupyter/collaborative-drive';
import { Token } from '@lumino/coreutils';

export type ICollaborativeContentProvider = Provider;

export const ICollaborativeContentProvider =
  (Provider as Token<Provider> | undefined) ??
  new Token<Provider>('@visualgriddev/labextension:no-collaboration');
