import assert from "node:assert/strict";
import { test } from "node:test";
import { evidenceOf } from "../../sim/checkers/evidence.ts";
import { checkHistory } from "../../sim/checkers/history.ts";
import { showOperation } from "../../sim/checkers/show.ts";
import type { Action, Operation, PartAction } from "../../sim/history/history.ts";
import { outcomeOfAnswer, type ReplyOutcome, wordsOf } from "../../sim/history/wire.ts";
import { Prng } from "../../sim/prng.ts";
import { ActionSource, Numbers, type WorkloadOptions } from "../../sim/run/workload.ts";
import { KvClient } from "../../src/client/api/client.ts";
import type { Revised } from "../../src/client/api/commands.ts";
import type { Keyspace } from "../../src/client/api/keyspace.ts";
import type { Transaction } from "../../src/client/api/transaction.ts";
import { KvClientError } from "../../src/client/errors.ts";
import { type Reply as Answer, ReplyError } from "../../src/protocol/reply.ts";
import { Fleet } from "../chaos/fleet.ts";
import { type Begun, HistoryLog } from "../chaos/history-log.ts";
import { type StrikeName, strikes } from "../chaos/strikes.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];
const workload: WorkloadOptions = {
  ...{
    clients: 1,
    depth: 1,
    thinkMs: 0,
    timeoutMs: 0,
    loyalty: 0,
    movedKeys: [],
    flushChance: 0,
    readShare: 0.4,
  },
  ...{ writeQuorums: [0], ttlsMs: [3_600_000], modes: ["linearizable"] },
  keys: ["a", "b", "c", "d", "e", "f"],
};

/** One caller of a client, in the form that the checkers need. */
abstract class Caller {
  protected readonly client: KvClient;
  readonly #name: string;
  readonly #random: Prng;
  readonly #source: ActionSource;
  readonly #history: HistoryLog;
  #isLeaving = false;

  constructor(name: string, client: KvClient, random: Prng, numbers: Numbers, history: HistoryLog) {
    this.client = client;
    this.#name = name;
    this.#random = random;
    this.#source = new ActionSource(random, workload, numbers);
    this.#history = history;
  }

  leave(): void {
    this.#isLeaving = true;
  }

  async run(): Promise<void> {
    for (let position = 0; !this.#isLeaving; position++) {
      const drawn = this.#source.draw();
      if (!this.does(drawn)) continue;
      const isStale = drawn.type === "get" && this.readsStale && this.#random.chance(0.6);
      const action = isStale ? drawn : this.asSent(drawn, this.#name, position);
      const begun: Begun = {
        // Each may go to a different node, and there is no order between nodes.
        process: isStale ? `${this.#name} stale ${position}` : this.#name,
        ...{ position, action, mode: isStale ? "stale" : "linearizable", node: "", number: undefined },
        start: HistoryLog.now(),
      };
      const { revision, ...verdict } = await this.#perform(action, isStale);
      this.#history.end(begun, verdict);
      if (revision !== undefined) {
        const { operations } = this.#history;
        operations.push({ ...operations.pop()!, revision });
      }
      if (verdict.outcome === "known") this.#learn(drawn, verdict.reply);
      // The checker tries the orderings of all concurrent operations, so this reduces concurrency.
      await new Promise((resolve) => setTimeout(resolve, 4));
    }
  }

  protected abstract readonly readsStale: boolean;
  protected abstract does(action: Action): boolean;
  protected abstract asSent(action: Action, name: string, position: number): Action;
  protected abstract send(action: Action, isStale: boolean): Promise<Answered>;

  async #perform(action: Action, isStale: boolean): Promise<ReplyOutcome & { revision?: number }> {
    try {
      const { answer, revision } = await this.send(action, isStale);
      return { ...outcomeOfAnswer(action, answer), ...(revision === undefined ? {} : { revision }) };
    } catch (error) {
      assert.ok(error instanceof KvClientError, String(error));
      if (error.applied === "maybe") return { outcome: "unknown", error: error.message };
      return outcomeOfAnswer(action, new ReplyError(error.message));
    }
  }

  #learn(action: Action, reply: unknown): void {
    if (action.type === "get") this.#source.saw(action.key, reply as string | null);
    else if (action.type === "set") this.#source.saw(action.key, action.argument);
    else if (action.type === "cas" && reply === "OK") this.#source.saw(action.key, action.argument[1]);
  }
}

interface Answered {
  readonly answer: Answer;
  readonly revision?: number;
}

/** Sends raw commands and transactions. */
class PlainCaller extends Caller {
  protected readonly readsStale = false;

  protected does({ type }: Action): boolean {
    return type !== "rename" && type !== "flush";
  }

  protected asSent(action: Action): Action {
    return action;
  }

  protected async send(action: Action): Promise<Answered> {
    if (action.type !== "exec") return { answer: await this.client.send(wordsOf(action)) };
    const results = await transactionOf(this.client, action.argument).commit();
    return { answer: action.argument.map((part, i) => answerOf(part, results[i])) };
  }
}

/**
 * Each write is a transaction that returns its revision, which determines what a stale read may have seen.
 */
class TellingCaller extends Caller {
  protected readonly readsStale = true;

  protected does(action: Action): boolean {
    // A command that fails during execution hides the replies of the others.
    return partsIn(action).every(({ type, ...more }) =>
      type === "incr" ? "key" in more && /^[mn]$/.test(more.key) : type !== "rename" && type !== "flush",
    );
  }

  protected asSent(action: Action, name: string, position: number): Action {
    if (action.type === "get") return action;
    return {
      type: "exec",
      argument: [...partsIn(action), { type: "set", key: `last ${name}`, argument: `${name} ${position}` }],
    };
  }

  protected async send(action: Action, isStale: boolean): Promise<Answered> {
    const space = this.client.prefix("told:");
    if (action.type === "get")
      return { answer: await space.get(action.key, isStale ? { consistency: "stale" } : {}) };
    const parts = partsIn(action);
    const last = parts.at(-1) as { key: string };
    const results = await transactionOf(space, parts).getWithRevision(last.key).commit();
    const { revision } = results.at(-1) as Revised<string>;
    return { answer: parts.map((part, i) => answerOf(part, results[i])), revision };
  }
}

function partsIn(action: Action): readonly PartAction[] {
  return action.type === "exec" ? action.argument : [action];
}

function transactionOf(space: Keyspace, parts: readonly PartAction[]): Transaction<unknown[]> {
  const all: Transaction<unknown[]> = space.transaction();
  for (const part of parts) {
    if (part.type === "get") all.get(part.key);
    else if (part.type === "set")
      all.set(part.key, part.argument, part.ttl === undefined ? {} : { ttl: part.ttl });
    else if (part.type === "cas") {
      const [expected, value] = part.argument;
      all.set(part.key, value, expected === null ? { ifAbsent: true } : { ifValue: expected });
    } else if (part.type === "incr") all.increment(part.key, part.argument);
    else if (part.type === "append") all.append(part.key, part.argument);
    else if (part.type === "del") all.delete(part.key);
    else if (part.type === "expire") all.expire(part.key, part.argument);
    else if (part.type === "persist") all.persist(part.key);
    else assert.fail(`${part.type} is not drawn here`);
  }
  return all;
}

/** Converts a client result back to the server's reply. */
function answerOf({ type }: PartAction, result: unknown): Answer {
  if (typeof result !== "boolean") return result as Answer;
  if (type === "set" || type === "cas") return result ? "OK" : null;
  return result ? 1 : 0;
}

/**
 * Finds stale reads whose value was never current since the last write that their client knew of when they
 * began.
 */
function forgetful(operations: readonly Operation[], clientOf: (process: string) => number): string[] {
  const { timeline, realTime } = evidenceOf(operations);
  const known = operations.filter(({ revision }) => revision !== undefined);
  return operations
    .filter(({ mode, outcome }) => mode === "stale" && outcome === "known")
    .filter((read) => {
      const own = known.filter(
        (write) => write.end < read.start && clientOf(write.process) === clientOf(read.process),
      );
      const from = Math.max(0, ...own.map(({ revision }) => revision!));
      return timeline.match(read, { from, to: realTime.ceilingAt(read.end).revision }) === undefined;
    })
    .map((read) => showOperation(read));
}

const struck: readonly StrikeName[] = ["kill-leader", "pause-leader", "cut-leader", "transfer", "kill-all"];

test("the history is linearizable and has no errors while leaders are killed, paused and partitioned", async (t) => {
  using folder = new TemporaryFolder();
  const fleet = new Fleet(folder.path, ids);
  const random = new Prng(6);
  const history = new HistoryLog();
  const ownHistory = new HistoryLog();
  const numbers = new Numbers();
  const clients: KvClient[] = [];
  try {
    for (const id of ids) await fleet.start(id);
    for (const id of ids) await fleet.serving(id);
    await fleet.leader();
    const addresses = ids.map((id) => `${fleet.addressOf(id).host}:${fleet.addressOf(id).port}`);
    // Members advertise the addresses of their peer proxies. Clients bypass the proxies.
    const translateAddress = (address: string): string => addressOfProxied(address, addresses);
    for (let i = 0; i < 2; i++) clients.push(new KvClient({ addresses, timeout: 60_000, translateAddress }));
    const callers = Array.from({ length: 16 }, (_, i) => {
      const own = new Prng(random.uint32());
      return i < 8
        ? new PlainCaller(`c${i}`, clients[i % 2]!, own, numbers, history)
        : new TellingCaller(`c${i}`, clients[i % 2]!, own, numbers, ownHistory);
    });
    const calling = Promise.all(callers.map((caller) => caller.run()));
    for (const name of struck) {
      await strikes[name].strike(fleet, random);
      await fleet.leader();
      const before = history.counts.known;
      await until(() => history.counts.known >= before + 100, 10);
    }
    for (const caller of callers) caller.leave();
    await calling;
  } finally {
    for (const client of clients) client.destroy();
    for (const id of fleet.alive) await fleet.kill(id);
  }
  for (const { operations, errors, counts, longestMs } of [history, ownHistory]) {
    const violations = [...checkHistory(operations)].flatMap((judgement) =>
      judgement.violations.map(({ text }) => text),
    );
    assert.deepEqual(violations, []);
    assert.deepEqual([...errors], [], "no error was reported");
    t.diagnostic(`${counts.known} operations, the longest took ${Math.round(longestMs)} ms`);
  }
  const stale = ownHistory.operations.filter(({ mode }) => mode === "stale");
  assert.ok(stale.length > 50, "there were stale reads");
  const clientOf = (process: string): number => Number(/^c(\d+)/.exec(process)![1]) % 2;
  assert.deepEqual(forgetful(ownHistory.operations, clientOf), [], "a stale read sees its client's writes");
});

/** n1's proxy is at 127.x.y.1, n1 itself at 127.x.y.101. */
function addressOfProxied(address: string, addresses: readonly string[]): string {
  const [host = "", port = ""] = address.split(":");
  const parts = host.split(".");
  const last = Number(parts[3]);
  const direct = `${[...parts.slice(0, 3), last < 100 ? last + 100 : last].join(".")}:${port}`;
  assert.ok(addresses.includes(direct), `${address} is no member's`);
  return direct;
}
