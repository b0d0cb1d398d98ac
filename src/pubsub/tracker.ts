import { PushMessage } from "../protocol/push-message.ts";
import { ReplyWriter } from "../protocol/reply-writer.ts";
import type { Invalidation } from "./invalidation.ts";
import { NameMap } from "./name-map.ts";
import type { Prefix } from "./prefixes.ts";

/** A connection that can be told of changed keys. */
export interface TrackedClient {
  readonly out: ReplyWriter;
  readonly state: { readonly isSubscribed: boolean };
  push(message: PushMessage): void;
}

/** What a client has asked for with CLIENT TRACKING. */
export class Tracker {
  readonly #client: TrackedClient;
  readonly #clientOf: (id: number) => TrackedClient | undefined;
  isOn = false;
  /** The id of the client that is told instead; 0: this one. */
  redirect = 0;
  /** The client that is told instead has disconnected. */
  isBroken = false;
  /** BCAST: all changes below some prefixes are told, whatever the client has read. */
  isBroadcast = false;
  /** Only reads behind CLIENT CACHING YES are remembered. */
  optsIn = false;
  /** Reads behind CLIENT CACHING NO are not remembered. */
  optsOut = false;
  /** CLIENT CACHING stood before the command that comes. */
  isNextChosen = false;
  /** The client is not told of its own changes. */
  noLoop = false;
  /** As latin1 text. */
  readonly prefixes: NameMap<Prefix> = new NameMap();

  constructor(client: TrackedClient, clientOf: (id: number) => TrackedClient | undefined) {
    this.#client = client;
    this.#clientOf = clientOf;
  }

  get out(): ReplyWriter {
    return this.#client.out;
  }

  /** Whether the keys are remembered that the client reads now. */
  get remembersReads(): boolean {
    if (!this.isOn || this.isBroadcast) return false;
    return this.optsIn ? this.isNextChosen : !(this.optsOut && this.isNextChosen);
  }

  tell(invalidation: Invalidation): void {
    const target = this.redirect === 0 ? this.#client : this.#clientOf(this.redirect);
    if (target === undefined) {
      this.isBroken = true;
      if (this.out.protocol === 3) this.#client.push(redirectionBroken(this.redirect));
    } else if (target.out.protocol === 3) target.push(invalidation.push);
    // A client that speaks RESP2 can take messages only while it is subscribed.
    else if (this.redirect !== 0 && target.state.isSubscribed) target.push(invalidation.message);
  }

  /** Forgets everything that was asked for. */
  reset(): void {
    this.isOn = false;
    this.isBroken = false;
    this.isBroadcast = false;
    this.optsIn = false;
    this.optsOut = false;
    this.isNextChosen = false;
    this.noLoop = false;
  }
}

function redirectionBroken(id: number): PushMessage {
  const writer = new ReplyWriter();
  writer.protocol = 3;
  writer.push(2);
  writer.bulkText("tracking-redir-broken");
  writer.integer(id);
  return PushMessage.fromArray(writer.cut(0));
}
