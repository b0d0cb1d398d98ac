import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import type { Stream, StreamHandler } from "../platform/net/net.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { PushMessage } from "../protocol/push-message.ts";
import { ReplyWriter } from "../protocol/reply-writer.ts";
import { BROKEN, COMMAND, PARTIAL, RequestDecoder } from "../protocol/request-decoder.ts";
import type { Subscriber } from "../pubsub/contract.ts";
import type { MessageHub } from "../pubsub/hub.ts";
import { Subscriptions } from "../pubsub/subscriptions.ts";
import type { AccessControl } from "../server/access/access-control.ts";
import { wrongPassword } from "../server/commands/client/hello.ts";
import { KeptBytes } from "../server/connection/kept-bytes.ts";

/** Carries out one command. The arguments are good until it returns; a promise holds up the commands behind it. */
export type Perform = (connection: SentinelConnection, args: Arguments) => Promise<void> | void;

/** A client of the Sentinel port. Its commands are few and short, so they are carried out one after the other. */
export class SentinelConnection implements StreamHandler, Subscriber {
  readonly id: number;
  readonly out: ReplyWriter = new ReplyWriter();
  readonly subscriptions: Subscriptions;
  readonly remoteAddress: string;
  name = "";
  /** Undefined until the client has logged in. */
  user: string | undefined;
  readonly #access: AccessControl;
  readonly #stream: Stream;
  readonly #perform: Perform;
  readonly #closed: () => void;
  readonly #decoder = new RequestDecoder(() => this.isStranger);
  readonly #kept = new KeptBytes();
  /** A command is not answered yet. */
  #isBusy = false;
  /** The client sends no more. */
  #hasEnded = false;
  #isClosing = false;

  constructor(
    stream: Stream,
    id: number,
    hub: MessageHub,
    access: AccessControl,
    perform: Perform,
    closed: () => void,
  ) {
    this.#stream = stream;
    this.id = id;
    this.remoteAddress = stream.remoteAddress;
    this.subscriptions = new Subscriptions(hub, this);
    this.#perform = perform;
    this.#closed = closed;
    this.#access = access;
    this.user = access.userWithoutLogin(stream.certifiedName);
  }

  /** The client has to log in before it learns anything. */
  get isStranger(): boolean {
    return this.user === undefined && this.#access.needsLogin(this.#stream.certifiedName);
  }

  /** Logs the client in. If that fails, writes the error and resolves with false. */
  async logIn(name: string, password: Buffer): Promise<boolean> {
    try {
      const isRight = await this.#access.checkLogin("sentinel", this.#stream, name, password);
      if (isRight) this.user = name;
      else this.out.error(wrongPassword);
      return isRight;
    } catch (error) {
      this.out.error(`${error instanceof KvorumError ? error.code : "ERR"} ${(error as Error).message}`);
      return false;
    }
  }

  received(buffer: Buffer, length: number): boolean {
    if (this.#isClosing) return true;
    this.#kept.add(buffer, 0, length, this.#decoder.wanted);
    this.#work();
    return this.#kept.length < limits.turnBytesMax;
  }

  drained(): void {}

  ended(): void {
    this.#hasEnded = true;
    if (!this.#isBusy) this.closeWhenSent();
  }

  closed(): void {
    this.#isClosing = true;
    this.#kept.clear();
    this.subscriptions.clear();
    this.#closed();
  }

  push(message: PushMessage): void {
    if (this.#isClosing) return;
    this.out.pushMessage(message);
    this.#send();
  }

  disconnect(): void {
    this.#stream.destroy();
  }

  closeWhenSent(): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    this.#send();
    this.#stream.end();
  }

  #work(): void {
    const kept = this.#kept;
    while (!this.#isBusy && !this.#isClosing && kept.length > 0) {
      const found = this.#decoder.next(kept.bytes, kept.start, kept.end);
      if (found === PARTIAL) {
        kept.drop(this.#decoder.position - kept.start);
        break;
      }
      const { position } = this.#decoder;
      if (found === COMMAND) this.#carryOut(this.#decoder.args);
      else this.out.error(this.#decoder.error);
      kept.drop(position - kept.start);
      if (found === BROKEN) this.closeWhenSent();
    }
    if (!this.#isBusy && !this.#isClosing) this.#send();
  }

  #carryOut(args: Arguments): void {
    if (args.count === 0) return;
    const answered = this.#perform(this, args);
    if (answered === undefined) return;
    this.#isBusy = true;
    void answered.then(() => {
      this.#isBusy = false;
      this.#work();
      if (this.#hasEnded && !this.#isBusy) this.closeWhenSent();
      else this.#stream.resume();
    });
  }

  #send(): void {
    if (this.out.length === 0) return;
    this.out.flush((bytes) => this.#stream.write(bytes));
    // A client that takes no events is cut off: the next Sentinel tells it what it missed.
    if (this.#stream.unsentBytes > limits.outputHighWaterBytes) this.#stream.destroy();
  }
}
