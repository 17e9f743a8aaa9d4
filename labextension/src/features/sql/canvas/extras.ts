/** The interface between the form of the sql node and its lazily loaded part. */

export interface DatabaseOptions {
  /** Returns the node's `tables` or `preview`, as JSON. */
  readonly ask: (field: string) => Promise<string>;
}

export interface DatabaseExtras {
  /** Renders the database's table list and row preview into `parent`. */
  databaseView(parent: HTMLElement, options: DatabaseOptions): void;
}
