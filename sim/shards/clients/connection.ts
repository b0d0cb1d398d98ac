import { parseAddress } from "../../../src/base/address.ts";
import type { ConnectHandler, Dialer, DialledStream } from "../../../src/platform/net/net-connect.ts";
import { type Reply, ReplyError } from "../../../src/protocol/reply.ts";
import { PARTIAL, PUSH, REPLY, ReplyDecoder } from "../../../src/protocol/reply-decoder.ts";
import { encodeRequest } from "../../../src/protocol/request-encoder.ts";
import { stopped } from "../../../src/replica/errors.ts";

/** A plain Redis connection, which never retries and follows no redirection. */
export class Connection implements ConnectHandler {
  readonly address: string;
  isOpen = true;
  /** Resolves with whether the connection could be established. */
  readonly opened: Promise<boolean>;
  readonly stream: DialledStream;
  /** Called with the payload of each Pub/Sub message. */
  onMessage: ((payload: string) => void) | undefined;
  /** Called with each RESP3 push message. */
  onPush: ((push: Reply) => void) | undefined;
  readonly #decoder = new ReplyDecoder("text");
  readonly #waiting: ((reply: Reply | undefined) => void)[] = [];
  #resolveOpened: (isOpen: boolean) => void = () => {};

  constructor(dialer: Dialer, address: string) {
    this.address = address;
    this.opened = new Promise((resolve) => {
      this.#resolveOpened = resolve;
    });
    this.stream = dialer.connect({ ...parseAddress(address)!, keepAliveMs: 0, handler: this });
  }

  /** Sends a command. Resolves with undefined if the connection closes before the reply. */
  send(words: readonly string[]): Promise<Reply | undefined> {
    if (!this.isOpen) return Promise.resolve(undefined);
    this.stream.write(encodeRequest(words));
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Sends several commands in one write. */
  pipeline(commands: readonly (readonly (string | Buffer)[])[]): Promise<(Reply | undefined)[]> {
    if (!this.isOpen) return Promise.resolve(commands.map(() => undefined));
    this.stream.writeAll(commands.map((words) => encodeRequest(words)));
    return Promise.all(
      commands.map(() => new Promise<Reply | undefined>((resolve) => this.#waiting.push(resolve))),
    );
  }

  close(): void {
    this.stream.destroy();
    this.closed();
  }

  // Implementation of ConnectHandler

  connected(): void {
    this.#resolveOpened(true);
  }

  received(buffer: Buffer, length: number): boolean {
    const decoder = this.#decoder;
    decoder.push(buffer, length);
    for (let found = decoder.next(); found !== PARTIAL; found = decoder.next()) {
      // A node that is full or stopping refuses a new connection with an error, which answers no command.
      const error = decoder.value instanceof ReplyError ? decoder.value.message : "";
      if (error.includes("max number of clients") || (error === stopped && this.#waiting.length === 0)) {
        this.close();
        break;
      }
      if (this.onMessage !== undefined && Array.isArray(decoder.value) && decoder.value[0] === "message") {
        this.onMessage(String(decoder.value[2]));
        continue;
      }
      if (this.onPush !== undefined && found === PUSH) {
        this.onPush(decoder.value);
        continue;
      }
      const resolve = this.#waiting.shift();
      if (found !== REPLY || resolve === undefined)
        throw new Error(`${this.address} has sent an unexpected reply: ${decoder.error || decoder.value}`);
      resolve(decoder.value);
    }
    return true;
  }

  drained(): void {}

  ended(): void {
    this.close();
  }

  closed(): void {
    this.isOpen = false;
    this.#resolveOpened(false);
    for (const resolve of this.#waiting.splice(0)) resolve(undefined);
  }
}
