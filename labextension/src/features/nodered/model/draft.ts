/**
 * The draft of the `vgd serve` editor: tracks undeployed edits and credentials, merges other users'
 * deployments into it, and deploys it.
 */

import { sameJson, tabOf, type Entry, type JsonObject } from '../../../model/entry.js';
import { FlowDoc } from '../../../model/flow.js';
import { secretsOwner, secretsSet } from '../../../model/secrets.js';

export interface Deployed {
  readonly flows: readonly Entry[];
  readonly rev: string;
  /** What the deploy did to nodes that were not modified. */
  readonly warning?: string;
}

/** Mirrors `DraftSecrets` in `drafts.py`. */
interface Secrets {
  readonly origin: string;
  readonly values: Readonly<Record<string, string>>;
}

export class Draft {
  readonly doc = new FlowDoc();
  base: Deployed = { flows: [], rev: '' };
  /** Credentials that are not deployed yet, by the id of their entry. */
  private readonly secrets = new Map<string, Secrets>();

  private get entries(): readonly Entry[] {
    return this.doc.getSnapshot().entries;
  }

  get isEdited(): boolean {
    return !sameJson(this.entries, this.base.flows) || this.entries.some(this.hasSecrets);
  }

  private readonly hasSecrets = (entry: Entry): boolean =>
    this.secrets.has(entry.id) && secretsSet(entry).length > 0;

  /** Drops all edits. */
  reset(deployed: Deployed): void {
    this.secrets.clear();
    this.doc.decide(this.doc.getSnapshot().conflicts, 'ours');
    this.doc.load(JSON.stringify(deployed.flows));
    this.base = { flows: this.entries, rev: deployed.rev };
  }

  /** Merges what someone else has deployed. This cannot be undone. */
  merge(deployed: Deployed): void {
    const [before, local] = [this.base.flows, this.entries];
    if (sameJson(before, local)) this.doc.load(JSON.stringify(deployed.flows));
    else {
      this.doc.merge(before, local, deployed.flows);
      // one side has deleted a tab on which the other has added nodes
      const { byId } = this.doc.getSnapshot();
      const used = new Set(this.entries.map(tabOf));
      const tabs = before.filter(({ id }) => used.has(id) && !byId.has(id));
      this.doc.load(JSON.stringify([...this.entries, ...tabs]));
    }
    this.base = deployed;
  }

  /** Sends the draft. Edits that are made meanwhile remain a draft. */
  async deploy(send: (draft: JsonObject) => Promise<Deployed>): Promise<Deployed> {
    const [sent, secrets] = [this.entries, [...this.secrets]];
    const base = new Map(this.base.flows.map(entry => [entry.id, entry]));
    const isSame = (entry: Entry): boolean =>
      !this.hasSecrets(entry) && sameJson(entry, base.get(entry.id));
    const deployed = await send({
      rev: this.base.rev,
      flows: sent.map(entry => (isSame(entry) ? entry.id : entry)),
      secrets: Object.fromEntries(secrets.map(([id, each]) => [id, { ...each }]))
    });
    for (const [id, each] of secrets) if (this.secrets.get(id) === each) this.secrets.delete(id);
    this.base = { flows: sent, rev: deployed.rev };
    if (!sameJson(sent, deployed.flows)) this.merge(deployed); // the server hides passwords in fields
    return deployed;
  }

  typedSecrets(id: string): Secrets['values'] {
    return this.secrets.get(id)?.values ?? {};
  }

  /** Answers `editor.secrets.set`. */
  setSecrets(place: string, values: Secrets['values']): void {
    const id = this.entries.find(entry => secretsOwner(entry) === place)?.id ?? place;
    const origin = this.secrets.get(id)?.origin ?? '';
    this.secrets.set(id, { origin, values: { ...this.typedSecrets(id), ...values } });
  }

  /** Answers `editor.secrets.copy` for one copy: the names of the credentials that it now has. */
  copySecrets(id: string, place: string): string[] {
    const typed = this.secrets.get(place);
    const source = typed?.origin || place;
    const deployed = this.base.flows.find(entry => secretsOwner(entry) === source);
    const values = this.typedSecrets(typed ? place : (deployed?.id ?? ''));
    this.secrets.set(id, { origin: deployed?.id ?? '', values });
    const names = [...(deployed ? secretsSet(deployed) : []), ...Object.keys(values)];
    return names.filter(name => values[name] !== '');
  }
}
