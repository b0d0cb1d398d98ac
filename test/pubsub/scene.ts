import { type Reply, ReplyError } from "../../src/protocol/reply.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { RawClient } from "../support/server/raw-client.ts";

/** The name and arguments of one command, as latin1 text. */
export type Words = readonly string[];

/** What one client received in a step: replies to its own commands, and messages. */
export interface Received {
  readonly replies: readonly string[];
  readonly messages: readonly string[];
}

/**
 * Several clients of one server that take turns. After each turn, everything sent to any of them has been
 * received.
 */
export class Scene {
  readonly #clients: readonly RawClient[];
  #turns = 0;

  private constructor(clients: readonly RawClient[]) {
    this.#clients = clients;
  }

  static async open(port: number, clients: number): Promise<Scene> {
    return new Scene(await Promise.all(Array.from({ length: clients }, () => RawClient.connect(port))));
  }

  /** One client sends commands at once. Returns what each client has received since the previous turn. */
  async turn(client: number, commands: readonly Words[]): Promise<Received[]> {
    const bytes = commands.map((words) => encodeRequest(words.map((word) => Buffer.from(word, "latin1"))));
    this.#clients[client]!.send(Buffer.concat(bytes));
    const end = `end of turn ${++this.#turns}`;
    const received: Received[] = [];
    // The sender is read first, because messages for the others were sent before its last reply.
    for (const i of [client, ...this.#clients.keys()])
      received[i] = joined(received[i], await this.#receive(this.#clients[i]!, `${end} ${i}`));
    return received;
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients) client[Symbol.dispose]();
  }

  /** Everything up to the reply to a PING, which clients may send in every state. */
  async #receive(client: RawClient, end: string): Promise<Received> {
    client.send(encodeRequest(["PING", end]));
    const replies: string[] = [];
    const messages: string[] = [];
    for (;;) {
      const reply = await client.reply();
      const isEnd = reply === end || (Array.isArray(reply) && reply[0] === "pong" && reply[1] === end);
      if (isEnd) return { replies: withoutOrder(replies), messages: messages.sort() };
      const isMessage = Array.isArray(reply) && messageKinds.includes(String(reply[0]));
      (isMessage ? messages : replies).push(textOf(reply));
    }
  }
}

const messageKinds: readonly string[] = ["message", "pmessage", "smessage", "invalidate"];

function joined(one: Received | undefined, other: Received): Received {
  if (one === undefined) return other;
  return {
    replies: [...one.replies, ...other.replies],
    messages: [...one.messages, ...other.messages].sort(),
  };
}

function textOf(reply: Reply): string {
  return JSON.stringify(reply, (_, value) => {
    if (value instanceof Map) return { map: [...value].flat() };
    if (value instanceof Set) return { set: [...value] };
    return value instanceof ReplyError ? `-${value.message}` : value;
  });
}

/** UNSUBSCRIBE without arguments replies for the channels in any order, with decreasing counts. */
function withoutOrder(replies: readonly string[]): string[] {
  const names = replies.filter(isUnsubscribed).map((reply) => JSON.parse(reply)[1]);
  names.sort();
  return replies.map((reply) => {
    if (!isUnsubscribed(reply)) return reply;
    const [word, , count] = JSON.parse(reply);
    return JSON.stringify([word, names.shift(), count]);
  });
}

function isUnsubscribed(reply: string): boolean {
  return /^\["[ps]?unsubscribe"/.test(reply);
}
