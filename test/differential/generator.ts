import { limits } from "../../src/base/limits.ts";
import { Chance } from "../support/chance.ts";
import { bitCommands } from "./bit-commands.ts";
import { Censor } from "./censor.ts";
import { connectionCommands } from "./connection-commands.ts";
import {
  type Conversation,
  nameOf,
  type Pipeline,
  type Step,
  step,
  type Turn,
  toBytes,
  type Word,
} from "./conversation.ts";
import { expiringKeys } from "./expiring-keys.ts";
import { geoCommands } from "./geo-commands.ts";
import { hashCommands } from "./hash-commands.ts";
import { hyperloglogCommands } from "./hyperloglog-commands.ts";
import { keyCommands, scanOptions } from "./key-commands.ts";
import { listCommands } from "./list-commands.ts";
import type { Probe } from "./probes.ts";
import { serverCommands } from "./server-commands.ts";
import { setCommands } from "./set-commands.ts";
import { sortedSetCommands } from "./sorted-set-commands.ts";
import { streamCommands } from "./stream-commands.ts";
import { streamGroupCommands } from "./stream-group-commands.ts";
import { stringCommands } from "./string-commands.ts";
import { type Maker, Words } from "./words.ts";

const data: readonly Maker[] = [
  ...stringCommands,
  ...bitCommands,
  ...hyperloglogCommands,
  ...hashCommands,
  ...listCommands,
  ...setCommands,
  ...sortedSetCommands,
  ...geoCommands,
  ...streamCommands,
  ...streamGroupCommands,
  ...keyCommands,
];
export const everything: readonly Maker[] = [...data, ...connectionCommands, ...serverCommands];

const turns = 60;
const connections = 3;

/** Generates a conversation of a few hundred commands, deterministically from the seed. */
export function generate(seed: number): Conversation {
  return new Generator(new Chance(seed)).conversation();
}

class Generator {
  readonly #chance: Chance;
  readonly #words: Words;
  readonly #censor = new Censor();

  constructor(chance: Chance) {
    this.#chance = chance;
    this.#words = new Words(chance);
  }

  conversation(): Turn[] {
    const made: Turn[] = [];
    while (made.length < turns) made.push(...this.#next());
    return made;
  }

  #next(): Turn[] {
    const connection = this.#connection();
    const share = this.#chance.below(100);
    if (share < 72) return [this.#pipeline(connection, everything, 20)];
    if (share < 88) return this.#transaction(connection);
    const probe = this.#probe(connection, share);
    return this.#censor.admitsProbe(probe) ? [probe] : [];
  }

  #connection(): number {
    return this.#chance.percent(60) ? 0 : this.#chance.below(connections);
  }

  #pipeline(connection: number, makers: readonly Maker[], most: number): Pipeline {
    const count = 1 + this.#chance.below(most);
    return this.#say(
      connection,
      Array.from({ length: count }, () => randomCommand(this.#words, makers)).flatMap(freshForSort),
    );
  }

  /** One turn on a connection, without the commands that the censor removes. */
  #say(connection: number, steps: readonly Step[]): Pipeline {
    const said = steps.filter((one) => this.#censor.admits(connection, one));
    this.#censor.endTurn(connection);
    const cuts = this.#chance.percent(35) ? 1 + this.#chance.below(2 ** 30) : 0;
    return { kind: "pipeline", connection, steps: said, cuts };
  }

  /** WATCH, possibly an interfering client, and EXEC. */
  #transaction(connection: number): Turn[] {
    const other = (connection + 1 + this.#chance.below(connections - 1)) % connections;
    const said: Turn[] = [];
    if (this.#chance.percent(70)) {
      // Both use the same database, so that they interact.
      const begin = [step("DISCARD"), step("SELECT", this.#chance.below(2))];
      said.push(this.#say(connection, [...begin, step("WATCH", ...this.#words.keys(3))]));
      if (this.#chance.percent(70)) said.push(this.#say(other, [...begin, randomCommand(this.#words, data)]));
    }
    const queued = Array.from({ length: this.#chance.below(8) }, () =>
      randomCommand(this.#words, everything),
    ).flatMap(freshForSort);
    const end = this.#chance.percent(85) ? [step("EXEC")] : [step("DISCARD")];
    const parts = this.#chance.percent(50)
      ? [[step("MULTI"), ...queued, ...end]]
      : [[step("MULTI")], queued, end];
    return [...said, ...parts.map((part) => this.#say(connection, part))];
  }

  #probe(connection: number, share: number): Probe {
    const words = this.#words;
    if (share < 93) {
      return { kind: "walk", connection, options: words.options(3, scanOptions(words)).map(toBytes) };
    }
    if (share < 94) return { kind: "draw", connection };
    if (share < 95) {
      return { kind: "pop", connection, key: toBytes(words.keyOf("set")), count: this.#chance.below(30) };
    }
    if (share < 97) return { kind: "expiry", connection, ...expiringKeys(words) };
    if (share < 99) return { kind: "garbage", connection, bytes: toBytes(this.#chance.pick(garbage)) };
    return { kind: "kill", connection };
  }
}

/** Draws a command, which is occasionally malformed. */
export function randomCommand(words: Words, makers: readonly Maker[]): Step {
  const { name, make } = words.chance.pickWeighted(makers);
  const args = [words.word(name), ...make(words)];
  const isInline = words.chance.percent(4) && name !== "";
  const said = step(...spoil(words, args));
  return { ...said, isInline: isInline && fitsLine(said) };
}

/** Occasionally adds, drops or misplaces an argument. */
function spoil(words: Words, args: readonly Word[]): readonly Word[] {
  const { chance } = words;
  if (!chance.percent(4)) return args;
  const at = 1 + chance.below(args.length);
  const [head, tail] = [args.slice(0, at), args.slice(at)];
  switch (chance.below(4)) {
    case 0:
      return head;
    case 1:
      return [...head, words.odd(), ...tail];
    case 2:
      return [...args, words.odd()];
    default:
      return [...head, ...tail.slice(1)];
  }
}

/**
 * Redis' SORT rejects every number if the last number that the server parsed, from any client, was out of
 * range. So a command with a valid number is sent first.
 */
function freshForSort(said: Step): Step[] {
  return /^sort(_ro)?$/.test(nameOf(said.args)) ? [step("GEORADIUS_RO", "none", 0, 0, 1, "m"), said] : [said];
}

/**
 * Whether a command may be sent inline. Redis accepts longer ones if they arrive in one piece. A quoted byte
 * may take four bytes.
 */
function fitsLine({ args }: Step): boolean {
  return args.reduce((sum, { length }) => sum + 4 * length + 3, 0) < limits.textLineBytesMax;
}

/** Invalid bytes in place of a command. */
const garbage: readonly Word[] = [
  "\r\n\r\n",
  "*0\r\n",
  "*-1\r\n",
  "*-100\r\n",
  "*x\r\n",
  "*\r\n",
  "*1\r\n:1\r\n",
  "*1\r\n$x\r\n",
  "*1\r\n$-1\r\n",
  "*2\r\n$4\r\nPING\r\n$-2\r\n",
  "*99999999999\r\n",
  "*1\r\n$99999999999\r\n",
  "*1\r\n$\r\n",
  'SET "a b\r\n',
  "GET 'a'b\r\n",
  'ECHO "\\x41\\n\\q"\r\n',
];
