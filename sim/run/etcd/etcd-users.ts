import { type Violation, Violations } from "../../checkers/checker.ts";
import type { Prng } from "../../prng.ts";
import type { SimWorld } from "../../world/world.ts";
import type { NodeProcess } from "../node.ts";
import type { Program, ProgramParts } from "../programs/program.ts";
import type { Team } from "../programs/programs.ts";
import { EtcdUser, groupSize, readGroup } from "./etcd-user.ts";
import { endTurn } from "./slicing.ts";

/**
 * Programs that use a database reserved for the etcd API. Their deletes are applied in slices, between which
 * this class starts reads, snapshots and faults, because random timing would rarely hit those moments.
 */
export class EtcdUsers implements Team {
  readonly waitsFor = undefined;
  readonly #violations: Violations = new Violations("etcd");
  readonly #world: SimWorld;
  readonly #random: Prng;

  constructor(world: SimWorld, random: Prng) {
    this.#world = world;
    this.#random = random;
  }

  programOf(_: number, parts: ProgramParts): Program {
    return new EtcdUser(parts, this.#violations);
  }

  follow(nodeProcess: NodeProcess): void {
    const engine = nodeProcess.engine!;
    let isReading = false;
    const read = (): void =>
      readGroup(nodeProcess.durable!.replica, this.#violations, () => {
        isReading = false;
      });
    engine.onSlice = () => {
      if (engine.partlyWritten === 0) return;
      endTurn();
      if (!isReading) this.#world.scheduler.after(0, () => nodeProcess.reach(read));
      isReading = true;
      if (this.#random.chance(interruptionChance))
        this.#world.scheduler.after(0, () => this.#interrupt(nodeProcess));
    };
  }

  judge(): void {}

  finish(): readonly Violation[] {
    return this.#violations.all;
  }

  #interrupt(nodeProcess: NodeProcess): void {
    const { process, engine, durable, isServing, isClosing, node } = nodeProcess;
    if (!process.isAlive || process.isPaused || !isServing || isClosing || engine!.partlyWritten === 0)
      return;
    if (this.#random.chance(0.5)) this.#world.interrupt(node.machine);
    else if (!durable!.isSaving) {
      this.#world.faults.count("snapshot during a sliced write");
      nodeProcess.reach(() => void durable!.save(true).catch(() => {}));
    }
  }
}

/** The probability of a snapshot or a fault after each slice. About one write in five gets one on each node. */
const interruptionChance: number = 0.2 / groupSize;
