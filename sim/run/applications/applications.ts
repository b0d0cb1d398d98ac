import type { Engine } from "../../../src/engine/engine.ts";
import type { Waiter } from "../../../src/engine/state/waiters/waiter.ts";
import { kindOf, kinds } from "../../../src/engine/storage/trees/head.ts";
import type { Reply } from "../../../src/protocol/reply.ts";
import { CopyChecker } from "../../checkers/applications/copies.ts";
import { DeliveryChecker, type GroupState } from "../../checkers/applications/deliveries.ts";
import { ElementChecker } from "../../checkers/applications/elements.ts";
import { ScriptChecker } from "../../checkers/applications/scripts.ts";
import { WaitChecker } from "../../checkers/applications/waits.ts";
import { type Violation, Violations } from "../../checkers/checker.ts";
import type { SimWorld } from "../../world/world.ts";
import { askEngine, entriesOf } from "../ask-engine.ts";
import type { NodeProcess } from "../node.ts";
import { areClocksRight } from "../programs/clocks.ts";
import type { Program, ProgramParts } from "../programs/program.ts";
import type { Team } from "../programs/programs.ts";
import { Archivist } from "./archivist.ts";
import { Consumer, groupName, streamKey } from "./consumer.ts";
import { LeavingWorker } from "./leaving-worker.ts";
import { jobsKey, QueueWorker, rankedKey, takenKey } from "./queue-worker.ts";
import { accountKeys, runsKey, ScriptRunner } from "./script-runner.ts";

/**
 * Programs like those written for Redis: they block on elements, share a stream, run scripts and copy data.
 */
export class Applications implements Team {
  readonly waitsFor = undefined;
  readonly #waits: WaitChecker = new WaitChecker();
  readonly #elements: ElementChecker = new ElementChecker();
  readonly #deliveries: DeliveryChecker;
  readonly #scripts: ScriptChecker = new ScriptChecker();
  readonly #copies: CopyChecker = new CopyChecker();
  readonly #world: SimWorld;
  #nodes: readonly NodeProcess[] = [];
  /** What `LeavingWorker` has reported. It is a violation unless keys were evicted or flushed. */
  readonly #losses: string[] = [];
  readonly #delivery: Violations = new Violations("absent-worker");

  constructor(world: SimWorld) {
    this.#world = world;
    this.#deliveries = new DeliveryChecker(areClocksRight(world.knobs));
  }

  programOf(i: number, parts: ProgramParts): Program {
    switch (i) {
      case 0:
        return new LeavingWorker(parts, this.#world, {
          failed: (text) => this.#losses.push(text),
          waiters: () =>
            this.#nodes.filter((node) => node.process.isAlive).map(({ engine }) => engine!.waiters),
        });
      case 2:
      case 6:
        return new Consumer(parts, this.#deliveries);
      case 4:
        return new ScriptRunner(parts, this.#scripts);
      case 5:
        return new Archivist(parts, this.#copies);
      default:
        return new QueueWorker(parts, this.#elements);
    }
  }

  /** Reports when commands block and unblock, from the first member that applies each entry. */
  follow(node: NodeProcess): void {
    this.#nodes = [...this.#nodes.filter(({ process }) => process.isAlive), node];
    const { engine } = node;
    const { waiters } = engine!;
    engine!.onCommand.push(({ fullName }) => {
      if (fullName !== "kvorum|wait") return;
      const waiter = waiters.find(engine!.revision);
      if (waiter !== undefined) this.#waits.began(waiter.id, keysOf(waiter));
    });
    engine!.beforeCommand = () => {
      if (waiters.count === 0 || !engine!.rules.heldReplies) return;
      for (const waiter of waiters.all()) if (hasElements(waiter, engine!)) this.#waits.overtaken(waiter.id);
    };
    engine!.onServed = ({ id }) => this.#waits.served(id);
    const remove = waiters.remove.bind(waiters);
    waiters.remove = (waiter) => {
      remove(waiter);
      this.#waits.ended(waiter.id, isLate(waiter, engine!) && hasElements(waiter, engine!));
    };
  }

  judge(engine: Engine, isWhole: boolean): void {
    if (!isWhole) return;
    for (const text of this.#losses) this.#delivery.add(text);
    const left = askEngine(engine, "ZRANGE", rankedKey, "0", "-1") as readonly string[];
    this.#elements.judge([...entriesOf(engine, jobsKey), ...left], entriesOf(engine, takenKey));
    this.#copies.judge();
    this.#deliveries.judge(groupStateOf(engine));
    const [runs, ...accounts] = askEngine(engine, "MGET", runsKey, ...accountKeys) as readonly Reply[];
    this.#scripts.judge(Number(runs), accounts.map(Number));
  }

  finish(): readonly Violation[] {
    const checkers = [this.#waits, this.#elements, this.#deliveries, this.#scripts, this.#copies];
    return [...this.#delivery.all, ...checkers.flatMap((checker) => checker.finish())];
  }
}

function keysOf({ args, firstKey, endKey }: Waiter): readonly string[] {
  return Array.from({ length: endKey - firstKey }, (_, i) => args.text(firstKey + i));
}

/** Whether a blocked command has timed out. */
function isLate({ deadline }: Waiter, { now }: Engine): boolean {
  return deadline > 0 && deadline <= now;
}

/**
 * Whether a blocked command is not served although one of its keys has an element. Of a stream, only reserved entries
 * count, since it exists even without new ones.
 */
function hasElements(waiter: Waiter, { keyspaces }: Engine): boolean {
  if (waiter.state.name !== "queued") return waiter.state.name === "reserved";
  const keyspace = keyspaces[waiter.db]!;
  return (
    waiter.kind !== kinds.stream &&
    keysOf(waiter).some((name) => {
      const handle = keyspace.peek(Buffer.from(name, "latin1"), 0, name.length);
      return handle !== 0 && kindOf(keyspace.arena, handle) === waiter.kind;
    })
  );
}

type StreamEntry = readonly [id: string, fields: readonly string[]];

function groupStateOf(engine: Engine): GroupState {
  const all = askEngine(engine, "XRANGE", streamKey, "-", "+") as readonly StreamEntry[];
  const groups = askEngine(engine, "XINFO", "GROUPS", streamKey);
  if (!Array.isArray(groups) || groups.length === 0) return { left: all.map(textOf), pending: [] };
  const groupInfo = groups[0] as readonly string[];
  const last = groupInfo[groupInfo.indexOf("last-delivered-id") + 1]!;
  const many = String(all.length + 1);
  const pending = askEngine(engine, "XPENDING", streamKey, groupName, "-", "+", many) as readonly string[][];
  const ids = new Set(pending.map(([id]) => id));
  return {
    left: all.filter(([id]) => isAfter(id, last)).map(textOf),
    pending: all.filter(([id]) => ids.has(id)).map(textOf),
  };
}

function textOf([, [, value]]: StreamEntry): string {
  return value!;
}

/** Whether the stream id `id` comes after `other`. Ids have the form TIME-SEQUENCE. */
function isAfter(id: string, other: string): boolean {
  const [time = 0, number = 0] = id.split("-").map(Number);
  const [otherTime = 0, otherNumber = 0] = other.split("-").map(Number);
  return time > otherTime || (time === otherTime && number > otherNumber);
}
