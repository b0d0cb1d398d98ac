import assert from "node:assert/strict";
import { BufferPool } from "../../../src/base/memory/buffer-pool.ts";
import { Engine } from "../../../src/engine/engine.ts";
import { encodeArguments } from "../../../src/engine/executor/transaction.ts";
import { engineVersionMax } from "../../../src/engine/version.ts";
import type { Arguments } from "../../../src/protocol/arguments.ts";
import type { Command } from "../../../src/protocol/commands/definition.ts";
import { arityFits, commandNamed, findResolved } from "../../../src/protocol/commands/table.ts";
import { type Reply, ReplyError } from "../../../src/protocol/reply.ts";
import { REPLY, ReplyDecoder } from "../../../src/protocol/reply-decoder.ts";
import { ReplyWriter } from "../../../src/protocol/reply-writer.ts";
import { newPagePool } from "./page-pool.ts";

export type Word = string | number | Buffer;

/**
 * A test client that executes commands directly on an engine and returns the replies as text. Time advances
 * only when the test changes `now`.
 */
export class EngineClient {
  readonly engine: Engine;
  now = 1_700_000_000_000;
  db = 0;
  /** The RESP version: 2 or 3. */
  protocol = 2;
  /** The number of time slices that the last command took. */
  turns = 0;
  // Allocating new buffers would take longer than most commands.
  readonly #pool = new BufferPool(64 * 1024);
  readonly #decoder = new ReplyDecoder("bytes");

  constructor(engine: Engine = new Engine([1, 2], newPagePool())) {
    this.engine = engine;
  }

  /** Executes one command and returns its reply as text. Non-ASCII bytes are decoded as latin1. */
  run(...words: Word[]): string {
    return show(this.reply(...words));
  }

  /** Like `run`, but returns the decoded reply. */
  reply(...words: Word[]): Reply {
    const replies = this.replies(...words);
    assert.equal(replies.length, 1, `exactly one reply to ${words[0]}`);
    return replies[0]!;
  }

  /** Like `reply`, but returns a list, which is empty if the command blocks. */
  replies(...words: Word[]): Reply[] {
    const args = argumentsOf(words);
    const out = this.#writer();
    this.engine.advance(this.now, 0);
    const slice = this.engine.executor.execute(commandOf(words), args, this.db, out);
    // The caller may reuse the request's bytes now, so overwrite them to expose any reference to them.
    args.bytes.fill(0);
    this.turns = 1;
    if (slice !== undefined)
      do this.turns++;
      while (!slice());
    return decode(out, this.#decoder);
  }

  /** Executes commands as one transaction and returns their replies as text. */
  transaction(...commands: readonly (readonly Word[])[]): string[] {
    const out = this.#writer();
    this.engine.advance(this.now, 0);
    this.engine.executor.transaction(out, (step) => {
      for (const words of commands) {
        step(commandOf(words), argumentsOf(words), this.db);
      }
    });
    return decode(out, this.#decoder).map(show);
  }

  /**
   * Executes a command and returns whether it advanced the revision, which means that it changed something.
   */
  changes(...words: Word[]): boolean {
    const before = this.engine.revision;
    this.run(...words);
    return this.engine.revision !== before;
  }

  #writer(): ReplyWriter {
    const out = new ReplyWriter(this.#pool);
    out.protocol = this.protocol;
    return out;
  }
}

/** Returns a client of a new engine at the latest engine version. */
export function newestClient(): EngineClient {
  const engine = new Engine([1, 2], newPagePool());
  engine.raiseVersion(engineVersionMax);
  return new EngineClient(engine);
}

/** Like `newestClient`, with a low `busy-reply-threshold`, so that tests reach it quickly. */
export function clientWithTimeLimit(ms: number): EngineClient {
  const client = newestClient();
  assert.equal(client.run("KVORUM", "SCRIPTTIME", ms), "OK");
  return client;
}

export function argumentsOf(words: readonly Word[]): Arguments {
  return encodeArguments(words.map((word) => (Buffer.isBuffer(word) ? word : Buffer.from(String(word)))));
}

export function commandOf(words: readonly Word[]): Command {
  const [name, sub] = words.slice(0, 2).map((word) => String(word).toLowerCase());
  const parent = commandNamed(name!);
  const command = parent?.children.find((child) => child.name === sub) ?? parent;
  assert.ok(command !== undefined, `no row for ${name}`);
  assert.ok(arityFits(command, words.length), `wrong number of arguments for ${command.fullName}`);
  return command.prefix === undefined ? command : findResolved(argumentsOf(words))!;
}

export function decode(out: ReplyWriter, decoder: ReplyDecoder = new ReplyDecoder("bytes")): Reply[] {
  out.flush((bytes) => {
    decoder.push(bytes);
    return true;
  });
  const replies: Reply[] = [];
  while (decoder.next() === REPLY) replies.push(decoder.value);
  return replies;
}

/** Formats a reply as text: OK, -ERR text, 7, "bulk", nil, [an, array], {a: map}. */
export function show(reply: Reply): string {
  if (reply === null) return "nil";
  if (Buffer.isBuffer(reply)) return `"${reply.toString("latin1")}"`;
  if (reply instanceof ReplyError) return `-${reply.message}`;
  if (reply instanceof Map) return `{${[...reply].map(([k, v]) => `${show(k)}: ${show(v)}`).join(", ")}}`;
  if (Array.isArray(reply)) return `[${reply.map(show).join(", ")}]`;
  return String(reply);
}
