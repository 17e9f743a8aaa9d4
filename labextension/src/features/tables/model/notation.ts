/** Rewrites a value that is typed as in its file into the notation of rules and formulas. */

const DATE = /^\s*(\d\d?)[-./] ?(\d\d?)[-./] ?(\d{4}|\d\d)(?: +(\d\d?)((?::\d\d){1,2}))?\s*$/;

/** The whole part and the decimals of a number, by the file's decimal separator. */
const NUMBERS: Readonly<Record<string, RegExp>> = {
  ',': /^\s*(-?(?:\d+|[1-9]\d{0,2}(?:\.\d{3})+))(?:,(\d+))?\s*$/,
  '.': /^\s*(-?[1-9]\d{0,2}(?:,\d{3})+)(?:\.(\d+))?\s*$/
};

/** The first two-digit year of the 1900s, as for the reader. */
const PIVOT_YEAR = 69;

/**
 * Returns any other text as it is. Never pass a stored value: its `1.125` would become 1125.
 *
 * @param notation The first part of the file's dates (`day`, `month`), or its decimal separator.
 */
export function plainValue(text: string, notation: string): string {
  const [, whole, decimals = ''] = NUMBERS[notation]?.exec(text) ?? [];
  if (whole) {
    // trailing zeros would look like thousands
    return whole.replaceAll(/[.,]/g, '') + `.${decimals}`.replace(/\.?0*$/, '');
  }
  const [, first, second, year, hour, minutes = ''] = DATE.exec(text) ?? [];
  if (!first || !second || !year || !['day', 'month'].includes(notation)) return text;
  const [day, month] = notation === 'day' ? [first, second] : [second, first];
  const century = Number(year) < PIVOT_YEAR ? '20' : '19';
  const date = `${year.padStart(4, century)}-${month.padStart(2, '0')}-${day.padStart(2, '0')}`;
  return hour ? `${date} ${hour.padStart(2, '0')}${minutes}` : date;
}

/** Returns a stored value for editing, with a decimal comma if its point would mean thousands. */
export function editedValue(plain: string, notation: string): string {
  const isMisread = notation === ',' && /^-?[1-9]\d{0,2}\.\d{3}$/.test(plain);
  return isMisread ? plain.replace('.', ',') : plain;
}
