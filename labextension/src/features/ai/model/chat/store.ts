/** The chat's state: sends requests to the `chat in` node and polls for streaming responses. */

import { Emitter } from '../../../../model/emitter.js';
import { isObject, objectsOf, textOf, type JsonObject } from '../../../../model/entry.js';
import { reasonOf } from '../../../../model/reason.js';
import {
  isOpen,
  parseAbout,
  parseTurn,
  type About,
  type AskChat,
  type Turn,
  type Upload
} from './turn.js';

/** Polling interval while a response streams; 20 updates per second look smooth. */
const PAUSE_MS = 50;

/** Polling interval when idle or after a failure. */
const LONG_PAUSE_MS = 1500;

export interface ChatState {
  /** Null until the node has answered. */
  readonly about: About | null;
  /** Empty for a new conversation, which starts with its first message. */
  readonly conversation: string;
  readonly turns: readonly Turn[];
  readonly isSending: boolean;
  /** The error of the last request. */
  readonly problem: string;
}

export interface ChatOptions {
  readonly ask: AskChat;
  /** The timeout of a long poll. */
  readonly waitS: number;
  readonly pause: (ms: number) => Promise<void>;
  /** Called with the current conversation, so that it can be reopened. */
  readonly onShown?: (conversation: string) => void;
}

export class ChatStore {
  private state: ChatState = {
    about: null,
    conversation: '',
    turns: [],
    isSending: false,
    problem: ''
  };
  private readonly emitter = new Emitter();
  /** Incremented when the conversation changes, so that stale responses are dropped. */
  private epoch = 0;

  constructor(private readonly options: ChatOptions) {}

  readonly subscribe = this.emitter.subscribe;

  readonly getSnapshot = (): ChatState => this.state;

  get ask(): AskChat {
    return this.options.ask;
  }

  /** Shows a conversation; a new one for an empty id, or one that no longer exists. */
  async open(conversation: string): Promise<void> {
    const epoch = (this.epoch += 1);
    this.set({
      conversation,
      problem: '',
      isSending: false,
      turns: this.turnsOf(conversation)
    });
    await this.attempt(async () => {
      const about = parseAbout(await this.ask('about'));
      const raw = conversation ? await this.ask('turns', { conversation }) : [];
      if (epoch !== this.epoch) return;
      const turns = objectsOf(raw).map(parseTurn);
      this.set({ about, turns });
      this.show(turns.length > 0 ? conversation : '');
      void this.follow();
    });
  }

  /** Stops polling. The flow keeps generating the response. */
  close(): void {
    this.epoch += 1;
  }

  /** Sends a message and returns whether the flow accepted it. */
  async say(text: string, image: string, upload?: Upload): Promise<boolean> {
    const epoch = (this.epoch += 1);
    this.set({ isSending: true });
    const isTaken = await this.attempt(async () => {
      const { conversation } = this.state;
      const turn = await this.ask('say', {
        text,
        image,
        conversation,
        ...upload
      });
      if (epoch !== this.epoch || !isObject(turn)) return;
      this.set({ turns: [...this.state.turns, parseTurn(turn)] });
      this.show(textOf(turn['conversation']));
      void this.follow();
    });
    this.set({ isSending: false });
    return isTaken;
  }

  /** Applies `stop`, `rate` or `reply` to a turn and shows the updated turn. */
  async change(name: string, turn: Turn, args: JsonObject = {}): Promise<void> {
    await this.attempt(async () => {
      this.take(parseTurn(await this.ask(name, { turn: turn.id, ...args })));
    });
  }

  /** Runs `work`, shows its error if it fails, and returns whether it succeeded. */
  async attempt(work: () => Promise<unknown>): Promise<boolean> {
    this.dismiss();
    try {
      await work();
      return true;
    } catch (error) {
      this.set({ problem: reasonOf(error) });
      return false;
    }
  }

  dismiss(): void {
    if (this.state.problem) this.set({ problem: '' });
  }

  private async follow(): Promise<void> {
    const { epoch } = this;
    let lost = '';
    for (let turn = this.state.turns.at(-1); turn && isOpen(turn); turn = this.state.turns.at(-1)) {
      const watchArgs = {
        turn: turn.id,
        after: turn.revision,
        wait_s: this.options.waitS
      };
      let isIdle = true;
      try {
        const next = parseTurn(await this.ask('watch', watchArgs));
        if (epoch !== this.epoch) return;
        if (lost && lost === this.state.problem) this.dismiss();
        isIdle = next.state === 'waiting' && next.revision === turn.revision;
        this.take(next);
      } catch (error) {
        if (epoch !== this.epoch) return;
        this.set({ problem: (lost = reasonOf(error)) });
      }
      await this.options.pause(isIdle ? LONG_PAUSE_MS : PAUSE_MS);
      if (epoch !== this.epoch) return;
    }
  }

  private take(next: Turn): void {
    const isNews = (turn: Turn): boolean =>
      turn.id === next.id && (turn.revision < next.revision || (isOpen(turn) && !isOpen(next)));
    if (!this.state.turns.some(isNews)) return;
    this.set({
      turns: this.state.turns.map(turn => (isNews(turn) ? next : turn))
    });
  }

  private turnsOf(conversation: string): readonly Turn[] {
    return conversation === this.state.conversation ? this.state.turns : [];
  }

  private show(conversation: string): void {
    this.set({ conversation });
    this.options.onShown?.(conversation);
  }

  private set(change: Partial<ChatState>): void {
    this.state = { ...this.state, ...change };
    this.emitter.emit();
  }
}
