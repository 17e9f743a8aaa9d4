/** The interface between the Deploy dialog and its lazily loaded part. */

import type { JsonObject } from '../../../model/entry.js';

export interface DeploymentExtras {
  /** Renders the per-device rows into `parent`. `onChange` gets null while a row is incomplete. */
  deviceValues(parent: HTMLElement, onChange: (fields: JsonObject | null) => void): void;
}
