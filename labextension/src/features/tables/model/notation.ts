/** Rewrites a value that is typed as in its file into the notation of rules and formulas. */

const DATE = /^\s*(\d\d?)[-./] ?(\d\d?)[-./] ?(\d{4}|\d\d)(?: +(\d\d?)((?::\d\d){1,2}))?\s*$/;
const WITH_COMMA = /^\s*-?(\d+|\d{1,3}(\.\d{3})+),\d+\s*$/;

/** The grid shows 1500 like this, so its meaning is in doubt. */
const WITH_THOUSANDS = /^\s*-?[1-9]\d{0,2},\d{3}\s*$/;

/** The first two-digit year of the 1900s, as for the reader. */
const PIVOT_YEAR = 69;

/**
 * Returns any other text as it is.
 *
 * @param notation The first part of the file's dates (`day`, `month`), or its decimal separator.
 */
export function plainValue(text: string, notation: string): string {
  if (notation === ',' && WITH_COMMA.test(text) && !WITH_THOUSANDS.test(text)) {
    return text.trim().replaceAll('.', '').replace(',', '.');
  }
  const [, first, second, year, hour, minutes = ''] = DATE.exec(text) ?? [];
  if (!first || !second || !year || !['day', 'month'].includes(notation)) return text;
  const [day, month] = notation === 'day' ? [first, second] : [second, first];
  const century = Number(year) < PIVOT_YEAR ? '20' : '19';
  const date = `${year.padStart(4, century)}-${month.padStart(2, '0')}-${day.padStart(2, '0')}`;
  return hour ? `${date} ${hour.padStart(2, '0')}${minutes}` : date;
}
