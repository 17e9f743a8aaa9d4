/**
 * The Assistant's session for one flow: holds the conversation, runs model requests, applies or
 * discards proposals, and answers MCP clients. It is loaded lazily, and outlives its panel.
 */

import type { Scope } from '../../../canvas/commands/command.js';
import type { Json, JsonObject } from '../../../model/entry.js';
import { reasonOf } from '../../../model/reason.js';
import { differences } from '../../../model/revisions/difference.js';
import { review, type Proposal, type Review } from '../model/review.js';

export interface Turn {
  readonly request: string;
  readonly answer?: string;
  readonly error?: string;
}

export interface SessionState {
  readonly turns: readonly Turn[];
  /** What the request in progress is doing; empty if there is none. */
  readonly step: string;
  readonly proposal: Proposal | null;
  /** The user allows sample values and error messages to be sent. */
  readonly samples: boolean;
}

const REMEMBERED_TURNS = 6;

export class Session {
  state: SessionState = { turns: [], step: '', proposal: null, samples: false };
  private request = '';
  private decisions = 0;
  private edits: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly scope: () => Scope,
    private readonly onChange: () => void
  ) {}

  set(changes: Partial<SessionState>): void {
    this.state = { ...this.state, ...changes };
    this.onChange();
  }

  review(): Review | null {
    const { store, palette } = this.scope();
    const { proposal } = this.state;
    return proposal && review(proposal, store.getSnapshot().entries, palette);
  }

  /** Asks the model. A pending proposal is refined, not replaced. */
  async send(request: string, model: string): Promise<void> {
    const { turns } = this.state;
    const id = (this.request = Math.random().toString(36).slice(2));
    const earlier = turns
      .filter(turn => turn.answer)
      .slice(-REMEMBERED_TURNS)
      .map(turn => [turn.request, turn.answer]);
    const show = (outcome: Partial<Turn>, step = ''): void => {
      if (this.request === id) this.set({ turns: [...turns, { request, ...outcome }], step });
    };
    show({}, 'Starting');
    try {
      await this.ask('start', { id, view: this.view(), request, model, earlier });
      while (this.request === id) {
        // oxlint-disable-next-line no-await-in-loop -- each poll waits in the kernel
        const reply = await this.ask<Proposal | { step: string }>('poll', { id });
        if ('step' in reply) show({}, reply.step);
        else if (this.request === id) {
          this.propose(reply);
          show({ answer: reply.answer ?? '' });
          return;
        }
      }
    } catch (error) {
      show({ error: reasonOf(error) });
    }
  }

  cancel(): void {
    const { turns, step } = this.state;
    if (!step) return;
    this.notify('cancel', { id: this.request });
    this.request = '';
    const last = turns.slice(-1).map(turn => ({ ...turn, error: 'Cancelled.' }));
    this.set({ turns: [...turns.slice(0, -1), ...last], step: '' });
  }

  /** Applies the proposal as one undo step, or discards it. */
  decide(state: 'accepted' | 'rejected'): void {
    const { store, live, actions, root } = this.scope();
    const reviewed = this.review();
    if (!reviewed || (state === 'accepted' && reviewed.obstacle)) return;
    this.cancel();
    this.decisions += 1;
    this.close(state);
    root?.focus({ preventScroll: true });
    if (state === 'rejected') return;
    store.change(writer => {
      writer.replace(reviewed.after);
    });
    live.say('info', 'The changes were applied. Use Undo to revert them.');
    requestAnimationFrame(() => {
      actions.view.begin();
    });
  }

  /** Follows the proposal of `flow.assist`; the id is empty once that has been decided. */
  async follow(id: string): Promise<void> {
    if ((this.state.proposal?.id ?? '') !== id)
      this.set({ proposal: id ? await this.ask<Proposal | null>('proposal', {}) : null });
  }

  /** Answers an MCP client: proposes its edit, or without one returns the flow. */
  serve(edit: JsonObject | null): Promise<Json> {
    const answer = this.edits.then(async () => {
      if (!edit) return this.ask<Json>('read', { view: this.view() });
      const { decisions } = this;
      const reply = await this.ask<Proposal & { result: Json }>('edit', {
        ...edit,
        view: this.view()
      });
      if (this.state.step || decisions !== this.decisions)
        throw new Error('The user is working on the proposal. Read the flow, and try again.');
      this.propose({ ...reply, answer: 'Proposed by an MCP client.' });
      return reply.result;
    });
    this.edits = answer.catch(() => undefined);
    return answer;
  }

  private propose(proposal: Proposal): void {
    this.close('rejected');
    if (differences(proposal.before, proposal.after).length > 0) this.set({ proposal });
  }

  private close(state: string): void {
    const id = this.state.proposal?.id;
    if (id) this.notify('decided', { id, state });
    this.set({ proposal: null });
  }

  private view(): object {
    const { store, graph, ui, live } = this.scope();
    const pending = this.review();
    return {
      flow: store.getSnapshot().entries,
      proposed: pending && !pending.obstacle ? pending.after : null,
      selection: [...graph.selected],
      tab: ui.tab,
      errors: Object.fromEntries([...live.failures()].filter(([, text]) => text)),
      samples: this.state.samples
    };
  }

  private ask<Answer>(name: string, args: object): Promise<Answer> {
    return this.scope().host.ask(`assistant.${name}`, args as JsonObject) as Promise<Answer>;
  }

  /** Ignores failures: a dead kernel has nothing to cancel or close. */
  private notify(name: string, args: object): void {
    this.ask(name, args).catch(() => undefined);
  }
}
