/**
 * JSON in which integers beyond 2^53 keep their digits, as bigints. They pass through the native
 * functions as marked strings, because not every supported browser has `JSON.rawJSON`.
 */

/** Random, so that no string in the data has it. */
const MARK = `bigint-${Math.random().toString(36).slice(2)}:`;
const MARKED = new RegExp(`"${MARK}(-?\\d+)"`, 'g');
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/gi;

/** Like `JSON.parse`. Write the result with `stringifyExact`: `JSON.stringify` rejects bigints. */
export function parseExact(text: string): unknown {
  const rounded: unknown = JSON.parse(text); // first, because marks can make invalid text valid
  const marked = text.replace(STRING_OR_NUMBER, token =>
    /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${MARK}${token}"` : token
  );
  if (marked === text) return rounded;
  return JSON.parse(marked, (_, item: unknown) =>
    typeof item === 'string' && item.startsWith(MARK) ? BigInt(item.slice(MARK.length)) : item
  );
}

/** Like `JSON.parse`, for typed text that cannot hold bigints: it refuses to change an integer. */
export function parseWithoutRounding(text: string): unknown {
  const value: unknown = JSON.parse(text);
  for (const [token] of text.matchAll(STRING_OR_NUMBER)) {
    if (/^-?\d{16,}$/.test(token) && String(Number(token)) !== token) {
      throw new RangeError(`${token} would lose digits. Enter it as a string`);
    }
  }
  return value;
}

/** Like `JSON.stringify`, with bigints as numbers. */
export function stringifyExact(value: unknown): string {
  return JSON.stringify(value ?? null, (_, item: unknown) =>
    typeof item === 'bigint' ? `${MARK}${item}` : item
  ).replace(MARKED, '$1');
}
