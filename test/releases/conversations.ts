import { commandNamed } from "../../src/protocol/commands/table.ts";
import { Book, enableReplies } from "../differential/book.ts";
import {
  type Conversation,
  nameOf,
  type Pipeline,
  quoted,
  type Step,
  step,
} from "../differential/conversation.ts";
import { isMasked } from "../differential/exceptions.ts";
import { probe } from "../differential/probes.ts";
import { parseReply, ReplyFrames } from "../differential/reply-tree.ts";
import { showConversation } from "../differential/show.ts";
import { stateDifference, stateOf } from "../differential/state.ts";
import { System } from "../differential/system.ts";
import type { Outcome, Program } from "./comparison.ts";

/** Returns the commands that are sent in place of a command with keys. */
type Mode = (command: Step, book: Book) => Step[];

const script = "return redis.pcall(unpack(ARGV))";

export const modes: Readonly<Record<"directly" | "in MULTI" | "in scripts", Mode>> = {
  directly: (command) => [command],
  "in MULTI": (command, book) =>
    book.isInTransaction || book.isMute ? [command] : [step("MULTI"), command, step("EXEC")],
  "in scripts": ({ args }) => [step("EVAL", script, 0, ...args)],
};

/** Returns a program that reports each reply of a conversation, and then each key. */
export function conversationProgram(conversation: Conversation, mode: Mode): Program {
  return async function* (addresses) {
    const system = new System("the server", addresses);
    const clients = new Map<number, Client>();
    const names = new Set<string>();
    try {
      await system.startOver();
      for (const turn of conversation) {
        if (turn.kind === "pipeline") {
          const client = clients.get(turn.connection) ?? new Client(system, mode, names);
          clients.set(turn.connection, client);
          yield* client.send(turn);
          if (client.book.isClosed) clients.delete(turn.connection);
        } else {
          yield { action: showConversation([turn]), result: (await probe(system, turn)).join("\n") };
          clients.delete(turn.connection);
        }
      }
      yield* keysOf(system, names);
    } finally {
      system.close();
    }
  };
}

/** One connection of a conversation. */
class Client {
  readonly book = new Book();
  readonly #system: System;
  readonly #mode: Mode;
  /** The names of the commands that all connections have sent so far. */
  readonly #names: Set<string>;
  #queued: Step[] = [];

  constructor(system: System, mode: Mode, names: Set<string>) {
    this.#system = system;
    this.#mode = mode;
    this.#names = names;
  }

  async *send(turn: Pipeline): AsyncGenerator<Outcome> {
    const { book } = this;
    const steps: Step[] = [];
    const answered: Step[] = [];
    const add = (command: Step): void => {
      // An inline first command would select the text protocol.
      steps.push(book.isFresh ? step(...command.args) : command);
      if (book.send(command)) answered.push(command);
    };
    for (const command of turn.steps) {
      this.#names.add(nameOf(command.args));
      (accessesData(command) ? this.#mode(command, book) : [command]).forEach(add);
    }
    if (book.areRepliesOff) enableReplies.forEach(add);
    const { replies, end } = await this.#system.send(
      { ...turn, steps },
      book.isClosed ? "all" : answered.length,
    );
    if (replies.length !== answered.length)
      throw new Error(
        `${this.#system.description} sent ${replies.length} of ${answered.length} replies: ${end}`,
      );
    for (const [i, command] of answered.entries()) yield* this.#outcomes(command, replies[i]!);
  }

  /** Splits the reply to EXEC into those of the queued commands. */
  #outcomes(command: Step, reply: Buffer): Outcome[] {
    const name = nameOf(command.args);
    const { kind, head, elements } = parseReply(reply);
    if (name === "multi" && kind === "+") this.#queued = [];
    if (kind === "+" && head === "QUEUED") this.#queued.push(command);
    if (name !== "exec" || elements.length === 0) return [this.#outcome(command, reply)];
    const queued = this.#queued.splice(0);
    const parts = new ReplyFrames().push(reply.subarray(reply.indexOf("\n") + 1));
    return parts.map((part, i) => this.#outcome(queued[i] ?? command, part));
  }

  #outcome(sent: Step, reply: Buffer): Outcome {
    const isScript = String(sent.args[1]) === script;
    const command = isScript ? step(...sent.args.slice(3)) : sent;
    const result = reply.toString("latin1");
    const isRead =
      commandNamed(nameOf(command.args))?.isWrite === false && !changesConnection.test(nameOf(command.args));
    return {
      action: command.args.map(quoted).join(" ") + (isScript ? " in a script" : ""),
      result,
      isReadOnly: result.startsWith("-") || (isRead && result !== "+QUEUED\r\n"),
      accepts: (other) =>
        isMasked(command, parseReply(reply), parseReply(Buffer.from(other, "latin1")), this.#names),
    };
  }
}

const changesConnection = /^(hello|select|multi|exec|discard|watch|reset|client\|set.*)$/;

function accessesData({ args }: Step): boolean {
  const command = commandNamed(nameOf(args));
  return command !== undefined && (command.isWrite || command.flags.includes("readonly"));
}

async function* keysOf(system: System, names: ReadonlySet<string>): AsyncGenerator<Outcome> {
  const { keys } = await stateOf(system);
  const sorted = [...keys.keys()].sort();
  yield { action: "the final keys", result: sorted.join("\n") };
  for (const key of sorted) {
    const result = JSON.stringify(keys.get(key));
    const state = (json: string) => ({ keys: new Map([[key, JSON.parse(json)]]), size: 1 });
    const accepts = (other: string): boolean =>
      stateDifference(state(result), state(other), names) === undefined;
    yield { action: `the final value of ${key}`, result, isReadOnly: true, accepts };
  }
}
