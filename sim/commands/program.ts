import { createHash } from "node:crypto";
import { encodeArguments } from "../../src/engine/executor/transaction.ts";
import { mayWait } from "../../src/protocol/commands/table.ts";
import { Book } from "../../test/differential/book.ts";
import { lower, toBytes, type Word } from "../../test/differential/conversation.ts";
import { isOmitted } from "../../test/differential/exceptions.ts";
import { randomCommand } from "../../test/differential/generator.ts";
import { type Maker, Words } from "../../test/differential/words.ts";
import { DocumentModel, Rejection } from "../../test/json/model.ts";
import { randomRequest } from "../../test/json/requests.ts";
import { Chance } from "../../test/support/chance.ts";
import type { Prng } from "../prng.ts";
import { comparedCommands, disruptiveCommands, placeholders, uncomparedCommands } from "./catalog.ts";
import { anyReply, type Check, checkOf, checkOfAll, equalReply } from "./equivalence.ts";
import { commandIn, confine, databasesIn, keysIn, type Scope } from "./scope.ts";

export interface Request {
  readonly args: readonly Buffer[];
  /** Undefined if CLIENT REPLY suppresses the reply. */
  readonly check: Check | undefined;
}

/** The pipelines of one connection. Each ends with an ECHO of a unique text. */
export type Program = readonly (readonly Request[])[];

export interface ProgramOptions {
  readonly scope: Scope;
  readonly pipelines: number;
  readonly members: number;
  /** Whether to avoid what shards refuse: transactions, scripts and commands that could span two of them. */
  readonly isSharded: boolean;
  /** A reading program stops writing after a third of its pipelines. A disruptive one may affect all clients. */
  readonly kind: "mixed" | "reading" | "disruptive";
}

const script = "return redis.pcall(unpack(ARGV))";
const scriptHash = createHash("sha1").update(script).digest("hex");
const library = `#!lua name=sim
local function call(KEYS, ARGV) ${script} end
redis.register_function("call", call)
redis.register_function{function_name = "read", callback = call, flags = {"no-writes"}}`;

export function drawProgram(random: Prng, options: ProgramOptions): Program {
  const generator = new Generator(random, options);
  const pipelines = Array.from({ length: options.pipelines }, (_, at) =>
    generator.pipeline(options.kind === "reading" && at > options.pipelines / 3),
  );
  return [generator.setup(), ...pipelines, [request(["RESET"])]].map((pipeline, at) => [
    ...pipeline,
    request(["ECHO", `end of pipeline ${at}`]),
  ]);
}

class Generator {
  readonly #random: Prng;
  readonly #options: ProgramOptions;
  readonly #words: Words;
  readonly #document = new DocumentModel();
  /** A share of the commands, so that a short program builds up values of a few types. */
  readonly #favorites: readonly Maker[];
  #tag = "";
  #sequence = 0;

  constructor(random: Prng, options: ProgramOptions) {
    this.#random = random;
    this.#options = options;
    this.#words = new Words(new Chance(random.uint32()));
    const first = random.below(comparedCommands.length);
    this.#favorites = comparedCommands.slice(first, first + 40);
  }

  setup(): Request[] {
    const members = Array.from({ length: 40 }, (_, at) => `member:${at}`);
    const pairs = members.flatMap((member, at) => [at, member]);
    const [tag] = this.#options.scope.tags;
    return [
      ...[0, 1].flatMap((at) => [
        ["RPUSH", `${tag}list:${at}`, ...members],
        ["SADD", `${tag}set:${at}`, ...members],
        ["ZADD", `${tag}zset:${at}`, ...pairs],
        ["HSET", `${tag}hash:${at}`, ...pairs],
      ]),
      ["HELLO", this.#random.pick([2, 3])],
      ["SCRIPT", "LOAD", script],
      ["FUNCTION", "LOAD", "REPLACE", library],
    ].map((words) => request(words));
  }

  pipeline(isReadOnly: boolean): Request[] {
    const length = 1 + this.#random.below(this.#random.pick([1, 5, 20]));
    return Array.from({ length }, () => (isReadOnly ? this.#read() : this.#next())).flat();
  }

  /** Draws a read, often of a collection that `setup` has created. */
  #read(): Request[] {
    this.#tag = this.#options.scope.tags[0]!;
    const keys = this.#random.pick([/^(list|set|zset|hash):[01]$/, /^/]);
    const isWanted = (args: readonly Buffer[]): boolean =>
      commandIn(args)?.route === "read" && keys.test(lower(args[1]));
    return [["SELECT", 0], this.#command(isWanted)].map((words) => request(words));
  }

  #next(): Request[] {
    const random = this.#random;
    const { scope, kind, members } = this.#options;
    this.#tag = random.chance(0.7) ? scope.tags[0]! : random.pick(scope.tags);
    const share = random.below(100);
    if (share < 55) return [request(this.#command())];
    if (share < 67) return [this.#script()];
    if (share < 75) return this.#transaction();
    if (share < 79) return [this.#numbered()];
    if (share < 81) return this.#muted();
    if (share < 82) return this.#subscription();
    if (share < 84) return [request(["CONSISTENCY", "READ", ...random.pick(readModes)])];
    if (share < 85) return [request(["CONSISTENCY", "WRITE", members - random.below(2)], anyReply)];
    if (share < 86)
      return [["SELECT", scope.databases[0]], ["FLUSHDB"], ["SELECT", 0]].map((one) => request(one));
    const makers = kind === "disruptive" && share < 88 ? disruptiveCommands : uncomparedCommands;
    const { name, make } = this.#words.chance.pickWeighted(makers);
    // A different prefix hides these keys from KEYS.
    return [request(confine([name, ...make(this.#words)].map(toBytes), scope, `-${this.#tag}`), anyReply)];
  }

  #script(): Request {
    const args = this.#nestedCommand();
    const callers = this.#random.chance(commandIn(args)?.isWrite ? 0.95 : 0.4)
      ? writingCallers
      : readingCallers;
    return request([...this.#random.pick(callers), 1, this.#tag, ...args], checkOf(args));
  }

  #transaction(): Request[] {
    const random = this.#random;
    const key = `${this.#tag}list:0`;
    const queued = Array.from({ length: random.below(6) }, () =>
      random.chance(0.15) ? this.#script() : request(this.#nestedCommand()),
    );
    const hasBranches = random.chance(0.1);
    if (hasBranches) {
      queued.splice(random.below(queued.length + 1), 0, request(["ELSE"]));
      queued.unshift(request(["IF", key, "REVISION", ">", 0]));
    }
    const check = hasBranches ? anyReply : checkOfAll(queued.map((one) => one.check!));
    return [
      ...(random.chance(0.3) ? [request(["WATCH", key])] : []),
      ...(random.chance(0.1) ? [request(["RPUSH", key, "conflict"])] : []),
      request(["MULTI"]),
      ...queued.map(({ args }) => request(args, equalReply)),
      random.chance(0.9) ? request(["EXEC"], check) : request(["DISCARD"]),
    ];
  }

  #numbered(): Request {
    const args = this.#command((one) => commandIn(one)?.isWrite === true && keysIn(one).length > 0);
    const sequence = ++this.#sequence;
    return request(["SESSION", "ID", placeholders.session, sequence, sequence, ...args], checkOf(args));
  }

  #muted(): Request[] {
    const muted = (words: readonly Word[]): Request => ({ args: words.map(toBytes), check: undefined });
    if (this.#random.chance(0.5)) return [["CLIENT", "REPLY", "SKIP"], this.#command()].map(muted);
    return [
      ...[["CLIENT", "REPLY", "OFF"], this.#command(), this.#command()].map(muted),
      request(["CLIENT", "REPLY", "ON"]),
    ];
  }

  #subscription(): Request[] {
    const kind = this.#random.pick(["", "P", "S"]);
    return [[`${kind}SUBSCRIBE`, "silent"], this.#command(), [`${kind}UNSUBSCRIBE`, "silent"]].map((words) =>
      request(words),
    );
  }

  /** Draws a command for a script or transaction. */
  #nestedCommand(): Buffer[] {
    return this.#command((args) => !this.#options.isSharded || keysIn(args).length > 0);
  }

  #command(isWanted: (args: readonly Buffer[]) => boolean = () => true): Buffer[] {
    for (;;) {
      const makers = this.#random.chance(0.4) ? this.#favorites : comparedCommands;
      const { args } = this.#random.chance(0.06)
        ? this.#documentCommand()
        : randomCommand(this.#words, makers);
      if (this.#isPredictable(args) && isWanted(args)) return confine(args, this.#options.scope, this.#tag);
    }
  }

  #isPredictable(args: readonly Buffer[]): boolean {
    if (placedByProgram.test(`${lower(args[0])} ${lower(args[1])}`)) return false;
    if (this.#options.isSharded && databasesIn(args).length > 0 && keysIn(args).length > 0) return false;
    // In a malformed blocking command, a 0 may have become the timeout, which never expires.
    const command = commandIn(args);
    if (command && mayWait(command, encodeArguments(args)) && args.some((arg) => lower(arg) === "0"))
      return false;
    // Clients that share keys may also send what has a random result, such as SPOP.
    if (this.#options.kind === "disruptive" && keysIn(args).length > 0) return true;
    return !isOmitted({ args, isInline: false }, new Book(), 0);
  }

  #documentCommand(): Request {
    const [words, execute] = randomRequest(this.#random, this.#document);
    try {
      execute();
    } catch (error) {
      if (!(error instanceof Rejection)) throw error;
    }
    return request(words.map((word) => Buffer.from(String(word))));
  }
}

/** Commands that change the meaning of later ones or exceed the scope, so they cannot appear just anywhere. */
const placedByProgram = /^(multi|exec|discard|watch|reset|quit|flushdb|flushall|client reply)\b/;

const readModes = [["LINEARIZABLE"], ["LEASE"], ["QUORUM"], ["STALE"], ["STALE", "MAXLAG", 5]];
const writingCallers = [
  ["EVAL", script],
  ["EVALSHA", scriptHash],
  ["FCALL", "call"],
];
const readingCallers = [
  ["EVAL_RO", script],
  ["EVALSHA_RO", scriptHash],
  ["FCALL_RO", "read"],
];

function request(words: readonly Word[], check?: Check): Request {
  const args = words.map(toBytes);
  return { args, check: check ?? checkOf(args) };
}
