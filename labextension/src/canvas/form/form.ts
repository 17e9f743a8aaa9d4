/** Types and React contexts shared by the parts of a form. */

import { createContext, useContext, type ComponentType } from 'react';
import type { Entry, Json } from '../../model/entry.js';
import type { Suggestion } from '../../model/suggestions.js';
import type { FieldErrors } from '../../model/validate.js';

export type Draft = Readonly<Record<string, Json | undefined>>;

export interface PartProps {
  readonly values: Draft;
  readonly findings: FieldErrors;
  readonly onChange: (change: Draft) => void;
}

export interface FormPart {
  readonly id: string;
  readonly title: string;
  readonly Body: ComponentType<PartProps>;
  /** Returns the error messages by path. */
  readonly check: (values: Draft) => FieldErrors;
}

export interface FormScope {
  readonly entry: Entry;
  /** The typed secrets by name. An empty string removes a secret. */
  readonly secrets: ReadonlyMap<string, string>;
  readonly setSecret: (name: string, text: string | undefined) => void;
  /**
   * Opens another form on top of this one: of an id, or of a new config node of the type when the id
   * is empty. `onDone` gets the id when the form is done.
   */
  readonly openForm: (type: string, id: string, onDone?: (id: string) => void) => void;
}

export const FormContext = createContext<FormScope | null>(null);

export function useForm(): FormScope {
  const scope = useContext(FormContext);
  if (!scope) throw new Error('useForm was called outside a form; render it inside.');
  return scope;
}

/** Hints that a feature provides for the fields of a form, by path. */
export interface FieldHints {
  /** Shown at its field, but it does not prevent saving. */
  readonly problem: { readonly field?: string; readonly text: string } | null;
  /** The value that an automatic choice has resolved to. */
  readonly guesses: Readonly<Record<string, string>>;
  readonly suggestions?: readonly Suggestion[];
}

export const FieldHintsContext = createContext<FieldHints>({ problem: null, guesses: {} });
