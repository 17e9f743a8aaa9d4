/** The error for an edit that is not allowed. */

/** Thrown before anything is written. The editor shows `message` to the user. */
export class Refusal extends Error {
  override readonly name = 'Refusal';
}
