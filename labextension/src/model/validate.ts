/** Validates the values of a form and returns an error message for each invalid field. */

import { isObject, typedText, type Json } from './entry.js';
import { isShown, typeOf, type Field } from './schema.js';
import { reasonOf } from './reason.js';

/** Messages by path: `delay`, `rules.2.value`. */
export type FieldErrors = ReadonlyMap<string, string>;

export function validateForm(
  fields: readonly Field[],
  values: Readonly<Record<string, Json | undefined>>
): FieldErrors {
  const errors = new Map<string, string>();
  check(fields, values, '', errors);
  return errors;
}

function check(
  fields: readonly Field[],
  values: Readonly<Record<string, Json | undefined>>,
  prefix: string,
  errors: Map<string, string>
): void {
  for (const field of fields) {
    if (!isShown(field, values)) continue;
    const path = prefix + field.key;
    const value = values[field.key];
    const message = checkField(field, value, values);
    if (message) errors.set(path, message);
    if (field.kind === 'list' && Array.isArray(value)) {
      value.forEach((item: Json, index) => {
        if (isObject(item)) {
          check(field.fields, item, `${path}.${index}.`, errors);
        }
      });
    }
  }
}

function checkField(
  field: Field,
  value: Json | undefined,
  values: Readonly<Record<string, Json | undefined>>
): string {
  switch (field.kind) {
    case 'text':
      return checkText(field, value);
    case 'number':
      return checkNumber(field, value);
    case 'select':
      return value === undefined ||
        field.open ||
        field.choices.some(choice => choice.value === value)
        ? ''
        : `${JSON.stringify(value)} is not a valid option. Select one from the list.`;
    case 'typed':
      return checkTyped(typeOf(field, values), value);
    case 'list':
      return Array.isArray(value) && value.length < field.minimum
        ? `Too few rows (${value.length}). The minimum is ${field.minimum}.`
        : '';
    case 'arguments':
    case 'json':
      return typeof value === 'string' ? jsonError(value) : '';
    default:
      return '';
  }
}

function checkText(field: Field & { kind: 'text' }, value: Json | undefined): string {
  const text = typedText(value);
  if (field.required && text === '') return 'This field is required.';
  if (field.maxLength !== null && text.length > field.maxLength) {
    return `Too long (${text.length} characters). The maximum is ${field.maxLength}.`;
  }
  if (field.pattern && text !== '' && !new RegExp(field.pattern, 'u').test(text)) {
    return `"${text}" does not match the pattern ${field.pattern}.`;
  }
  return '';
}

function checkNumber(field: Field & { kind: 'number' }, value: Json | undefined): string {
  if (value === undefined) return '';
  if (value === null || value === '') return field.nullable ? '' : 'Enter a number.';
  const number = Number(value);
  if (typeof value === 'boolean' || Array.isArray(value) || Number.isNaN(number)) {
    return `${JSON.stringify(value)} is not a number.`;
  }
  if (field.integer && !Number.isInteger(number)) return `${number} is not an integer.`;
  if (field.minimum !== null && number < field.minimum) {
    return `${number} is too small. The minimum is ${field.minimum}.`;
  }
  if (field.maximum !== null && number > field.maximum) {
    return `${number} is too large. The maximum is ${field.maximum}.`;
  }
  return '';
}

function checkTyped(type: string, value: Json | undefined): string {
  if (value === undefined || value === null) return '';
  const text = typedText(value);
  switch (type) {
    case 'num':
      return text.trim() === '' || Number.isNaN(Number(text))
        ? `"${text}" is not a number. Enter a number or choose another type.`
        : '';
    case 'json':
      return jsonError(text);
    case 'msg':
    case 'flow':
    case 'global':
      return text.trim() === '' ? `Enter a ${type} property name.` : '';
    case 're':
      return patternError(text);
    default:
      return '';
  }
}

function jsonError(text: string): string {
  try {
    JSON.parse(text);
    return '';
  } catch (error) {
    return `Invalid JSON: ${reasonOf(error)}`;
  }
}

/** Python's `(?P<name>...)` and flags are no error here: the engine judges patterns. */
function patternError(text: string): string {
  let depth = 0;
  for (const [index, character] of Array.from(text).entries()) {
    if (text[index - 1] === '\\') continue;
    if (character === '(') depth += 1;
    if (character === ')') depth -= 1;
    if (depth < 0) return 'The pattern has an unmatched ")".';
  }
  return depth > 0 ? 'The pattern has an unmatched "(".' : '';
}
