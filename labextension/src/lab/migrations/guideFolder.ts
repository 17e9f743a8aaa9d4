/**
 * Earlier releases copied the guide's notebooks without subfolders. Such a copy may have edits, and
 * jobs that refer to its paths, so it stays as it is and the guide goes into a second folder.
 */

import { Notification } from '@jupyterlab/apputils';

/** Return the folder for the guide, given the paths at the top and those in the usual folder. */
export async function guideFolder(
  usual: string,
  atTop: readonly string[],
  inUsual: () => Promise<string[]>
): Promise<string> {
  const second = `${usual}-2`;
  if (atTop.includes(second)) return second;
  if (!atTop.includes(usual)) return usual;
  if (!(await inUsual()).includes(`${usual}/00_first_flow.ipynb`)) return usual;
  Notification.info(`The new guide is in ${second}. Your earlier copy in ${usual} is unchanged.`, {
    autoClose: 10_000
  });
  return second;
}
