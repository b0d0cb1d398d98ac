import { parseAddressOrPath } from "../../base/address.ts";
import { handshake } from "../../client/connection/handshake.ts";
import { ConnectionError, socketFailure } from "../../client/errors.ts";
import type { Stream } from "../../platform/net/net.ts";
import { systemDialer } from "../../platform/net/net-connect.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { BROKEN, PARTIAL, ReplyDecoder } from "../../protocol/reply-decoder.ts";
import { encodeRequest, type RequestArgument } from "../../protocol/request-encoder.ts";
import { explainConnectionError } from "../../remote/connection-errors.ts";
import type { Target } from "../../remote/target.ts";
import { upper } from "./words.ts";

/** Prints messages. No more are read from the server until it resolves. */
export type MessagePrinter = (messages: readonly Reply[]) => Promise<void>;

/** A command that is waiting for its reply. */
interface Pending {
  /** For SUBSCRIBE and its variants, the number of confirmations that are still to come. */
  confirmations: number;
  /** Whether the reply is printed, unless it is an error. */
  readonly isPrinted: boolean;
  resolve(reply: Reply): void;
  reject(error: Error): void;
}

const keepAliveMs = 15_000;
/** Matches the command name in a confirmation. Captures the kind of subscription, and "un" if it has ended. */
const subscriptionCommand = /^([ps]?)(un)?subscribe$/;

/**
 * A connection for MONITOR and subscriptions. `KvClient` cannot serve them, because it requires a command for
 * each reply and cannot pause for a slow reader. Send one command at a time.
 */
export class StreamConnection {
  /** Resolves when the connection has closed: with the reason, or with undefined after `close`. */
  readonly closed: Promise<ConnectionError | undefined>;
  readonly #address: string;
  readonly #target: Target;
  readonly #print: MessagePrinter;
  readonly #stream: Stream;
  readonly #decoder: ReplyDecoder = new ReplyDecoder("bytes");
  /** The subscribed names by the prefix of their command: "" for channels, "p" for patterns, "s" for shard channels. */
  readonly #subscriptions: ReadonlyMap<string, Set<string>> = new Map(
    ["", "p", "s"].map((kind) => [kind, new Set()]),
  );
  #isMonitoring = false;
  #isIntroduced = false;
  #pending: Pending | undefined;
  #closeReason: ConnectionError | undefined;
  #resolveClosed!: (error: ConnectionError | undefined) => void;

  /** Starts connecting to the server at `address`, with the credentials and TLS options of `target`. */
  constructor(address: string, target: Target, print: MessagePrinter) {
    this.#address = address;
    this.#target = target;
    this.#print = print;
    this.closed = new Promise((resolve) => {
      this.#resolveClosed = resolve;
    });
    const closedByServer = (): ConnectionError =>
      new ConnectionError("CLOSED", `${address} closed the connection`);
    this.#stream = systemDialer.connect({
      ...parseAddressOrPath(address)!,
      tls: target.tls,
      keepAliveMs,
      handler: {
        connected: () => {},
        drained: () => {},
        received: (buffer, length) => this.#receive(buffer, length),
        ended: () => this.#end(closedByServer()),
        closed: (error) =>
          this.#end(error ? socketFailure(address, error, this.#isIntroduced) : closedByServer()),
      },
    });
  }

  /** Why messages are expected, or undefined if none are. */
  get mode(): "monitor" | "subscribed" | undefined {
    if (this.#isMonitoring) return "monitor";
    return [...this.#subscriptions.values()].some(({ size }) => size > 0) ? "subscribed" : undefined;
  }

  /**
   * Sends a stream command and prints its confirmations. Resolves with the server's error if it rejects the
   * command. Rejects with `ConnectionError`.
   */
  async send(words: readonly Buffer[]): Promise<ReplyError | undefined> {
    if (!this.#isIntroduced) await this.#introduce();
    const [, kind] = subscriptionCommand.exec(upper(words[0]).toLowerCase()) ?? [];
    // Redis does not reply to a second MONITOR.
    if (kind === undefined && this.#isMonitoring && words.length === 1) return undefined;
    // UNSUBSCRIBE without arguments confirms each subscription that it ends, or once if there is none.
    const confirmations =
      kind === undefined ? 0 : words.length - 1 || this.#subscriptions.get(kind)!.size || 1;
    const reply = await this.#call(words, { confirmations, isPrinted: true });
    return reply instanceof ReplyError ? reply : undefined;
  }

  close(): void {
    this.#end(undefined);
  }

  async #introduce(): Promise<void> {
    const { username, password, db } = this.#target;
    const ask = (words: readonly RequestArgument[]): Promise<Reply> =>
      this.#call(words, { confirmations: 0, isPrinted: false });
    await handshake(ask, { username, password, name: "kvorum-cli" }).catch((error: ConnectionError) => {
      throw explainConnectionError(error, this.#address, db);
    });
    this.#isIntroduced = true;
  }

  #call(
    words: readonly RequestArgument[],
    expected: Pick<Pending, "confirmations" | "isPrinted">,
  ): Promise<Reply> {
    if (this.#closeReason !== undefined) return Promise.reject(this.#closeReason);
    this.#stream.write(encodeRequest(words));
    return new Promise((resolve, reject) => {
      this.#pending = { ...expected, resolve, reject };
    });
  }

  #receive(buffer: Buffer, length: number): boolean {
    const decoder = this.#decoder;
    decoder.push(buffer, length);
    const messages: Reply[] = [];
    let found = decoder.next();
    for (; found !== PARTIAL && found !== BROKEN; found = decoder.next())
      if (this.#handle(decoder.value)) messages.push(decoder.value);
    if (found === BROKEN)
      this.#end(new ConnectionError("BROKEN", `${this.#address} does not speak RESP: ${decoder.error}`));
    if (messages.length === 0) return true;
    // Resume in a later turn, so that a flood of messages cannot keep Ctrl-C from being handled.
    void this.#print(messages).then(() => setImmediate(() => this.#stream.resume()));
    return false;
  }

  /** Tracks the subscriptions and completes the pending command. Returns whether the reply is to be printed. */
  #handle(reply: Reply): boolean {
    const isConfirmation = this.#trackSubscription(reply);
    const pending = this.#pending;
    if (pending === undefined) return true;
    const isError = reply instanceof ReplyError;
    const isMonitorReply = pending.isPrinted && reply === "OK";
    const isLast = isConfirmation
      ? --pending.confirmations === 0
      : isError || isMonitorReply || !pending.isPrinted;
    if (isMonitorReply) this.#isMonitoring = true;
    if (isLast) {
      this.#pending = undefined;
      pending.resolve(reply);
    }
    return pending.isPrinted && !isError;
  }

  /** Records the change if the reply confirms SUBSCRIBE or a variant, and returns whether it does. */
  #trackSubscription(reply: Reply): boolean {
    if (!Array.isArray(reply)) return false;
    const [, kind, hasEnded] = subscriptionCommand.exec(String(reply[0])) ?? [];
    if (kind === undefined) return false;
    const name = Buffer.isBuffer(reply[1]) ? reply[1].toString("latin1") : "";
    if (hasEnded) this.#subscriptions.get(kind)!.delete(name);
    else this.#subscriptions.get(kind)!.add(name);
    return true;
  }

  #end(error: ConnectionError | undefined): void {
    if (this.#closeReason !== undefined) return;
    this.#closeReason = error ?? new ConnectionError("CLOSED", "interrupted");
    this.#pending?.reject(this.#closeReason);
    this.#stream.destroy();
    this.#resolveClosed(error);
  }
}
