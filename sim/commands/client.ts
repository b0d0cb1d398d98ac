import { parseAddress } from "../../src/base/address.ts";
import type { ConnectHandler, Dialer, DialledStream } from "../../src/platform/net/net-connect.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { cut, quoted } from "../../test/differential/conversation.ts";
import { parseReply, ReplyFrames } from "../../test/differential/reply-tree.ts";
import type { Prng } from "../prng.ts";
import { placeholders } from "./catalog.ts";
import type { Program, Request } from "./program.ts";

/** The replies to each pipeline of a program, as they were received. */
export type Transcript = readonly (readonly Buffer[])[];

/** Sends a program over one connection, and verifies that each command gets exactly one reply. */
export class ProgramClient implements ConnectHandler {
  readonly #address: string;
  readonly #random: Prng;
  readonly #stream: DialledStream;
  readonly #frames = new ReplyFrames();
  #pipeline: readonly Request[] = [];
  #replies: Buffer[] = [];
  #isOpen = true;
  #wake: () => void = () => {};

  constructor(dialer: Dialer, address: string, random: Prng) {
    this.#address = address;
    this.#random = random;
    this.#stream = dialer.connect({ ...parseAddress(address)!, keepAliveMs: 0, handler: this });
  }

  /** Rejects if a reply is missing or surplus, or does not match `expected`. */
  async run(program: Program, expected?: Transcript): Promise<Transcript> {
    const ids = await this.#obtainIds();
    const transcript: Buffer[][] = [];
    for (const pipeline of program) {
      this.#pipeline = pipeline;
      const answered = pipeline.filter(({ check }) => check !== undefined);
      const commands = pipeline.map(({ args }) => args.map((arg) => ids.get(arg.toString("latin1")) ?? arg));
      const replies = await this.#exchange(commands, answered.length);
      for (const [at, wanted] of expected?.[transcript.length]?.entries() ?? []) {
        const { args, check } = answered[at]!;
        if (!check!(parseReply(wanted), parseReply(replies[at]!)))
          throw this.#failure(`replies to ${show(args)} with ${difference(replies[at]!, wanted)}`);
      }
      if (!parseReply(replies.at(-1)!).bytes?.equals(pipeline.at(-1)!.args[1]!))
        throw this.#failure("does not reply to the last command last");
      transcript.push(replies);
    }
    await this.#exchange([["QUIT"]], 1);
    await this.#until(() => false);
    if (this.#replies.length > 1 || this.#frames.rest.length > 0) throw this.#failure("replies after QUIT");
    return transcript;
  }

  /** Describes the current pipeline with the replies so far; "" if the connection is closed. */
  get pending(): string {
    return this.#isOpen ? this.#failure("owes replies").message : "";
  }

  async #obtainIds(): Promise<Map<string, string>> {
    const commands = ["SESSION OPEN 600000", "SELECT 1", "LEASE GRANT 600000", "SELECT 0"];
    const replies = await this.#exchange(
      commands.map((line) => line.split(" ")),
      commands.length,
    );
    const [session, , lease] = replies.map(parseReply).map(({ head, bytes }) => bytes?.toString() ?? head);
    return new Map([
      [placeholders.session, session!],
      [placeholders.lease, lease!],
    ]);
  }

  async #exchange(commands: readonly (readonly (string | Buffer)[])[], count: number): Promise<Buffer[]> {
    this.#replies = [];
    const bytes = Buffer.concat(commands.map((words) => encodeRequest(words)));
    for (const part of cut(bytes, this.#random.chance(0.2) ? this.#random.uint32() : 0))
      this.#stream.write(part);
    await this.#until(() => this.#replies.length >= count);
    if (this.#replies.length !== count)
      throw this.#failure(`sends ${this.#replies.length} replies, not ${count}`);
    return this.#replies;
  }

  async #until(isDone: () => boolean): Promise<void> {
    while (this.#isOpen && !isDone())
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
  }

  #failure(problem: string): Error {
    const replies = [...this.#replies];
    const lines = this.#pipeline.map(
      ({ args, check }) => `${show(args)} → ${show(replies.splice(0, check ? 1 : 0))}`,
    );
    return new Error([`${this.#address} ${problem}, in this pipeline:`, ...lines, show(replies)].join("\n"));
  }

  // Implementation of ConnectHandler

  connected(): void {}

  received(buffer: Buffer, length: number): boolean {
    try {
      const frames = this.#frames.push(Buffer.from(buffer.subarray(0, length)));
      this.#replies.push(...frames.filter((frame) => !watchMessage.test(frame.toString("latin1", 0, 32))));
    } catch {
      throw this.#failure(`sends invalid RESP: ${show([this.#frames.rest])}`);
    }
    this.#wake();
    return true;
  }

  drained(): void {}

  ended(): void {
    this.#stream.destroy();
    this.closed();
  }

  closed(): void {
    this.#isOpen = false;
    this.#wake();
  }
}

/** A push message about a watch, which answers no command. */
const watchMessage = /^>\d+\s+\$\d+\s+(un)?watchkeys\s/;

function show(words: readonly Buffer[]): string {
  return words
    .map((word) => quoted(word.subarray(0, 160)))
    .join(" ")
    .replaceAll("\\x0d\\x0a", " ")
    .slice(0, 240);
}

function difference(actual: Buffer, expected: Buffer): string {
  const from = Math.max(0, actual.findIndex((byte, at) => byte !== expected[at]) - 40);
  return `${show([actual.subarray(from)])} instead of ${show([expected.subarray(from)])}`;
}
