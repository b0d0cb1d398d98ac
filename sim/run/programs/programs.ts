import type { Engine } from "../../../src/engine/engine.ts";

import { type Violation, Violations } from "../../checkers/checker.ts";
import type { SimSockets } from "../../network/sockets.ts";
import { Prng } from "../../prng.ts";
import type { SimWorld } from "../../world/world.ts";
import { Applications } from "../applications/applications.ts";
import { DocumentUsers } from "../applications/document-users.ts";
import { Coordination } from "../coordination/coordination.ts";
import type { SimWatcher } from "../coordination/watcher.ts";
import { EtcdUsers } from "../etcd/etcd-users.ts";
import type { NodeProcess, SimNode } from "../node.ts";

import type { RunParameters } from "../parameters.ts";
import type { Program, ProgramParts } from "./program.ts";

/** The number of programs in a run, by kind. */
export interface ProgramCounts {
  /** Programs that use locks, leases and watches: see ../coordination. */
  readonly programs: number;
  /** Programs that use blocking pops, streams and scripts (../applications). Three more then check delivery, and use the etcd API (../etcd) and JSON. */
  readonly applications: number;
}

/** A group of programs that use the same features, together with their checkers. */
export interface Team {
  programOf(i: number, parts: ProgramParts): Program | SimWatcher;
  /** Called when a node's process has created its engine and has not executed anything yet. */
  follow(nodeProcess: NodeProcess): void;
  /** Why the run cannot end yet although all programs have ended, or undefined if it can. */
  readonly waitsFor: string | undefined;
  /**
   * Checks the final state, which all members share. `isWhole` means that no keys were evicted or flushed.
   */
  judge(engine: Engine, isWhole: boolean): void;
  finish(): readonly Violation[];
}

export interface ProgramsParts {
  readonly world: SimWorld;
  readonly nodes: readonly SimNode[];
  readonly sockets: SimSockets;
  readonly seed: number;
  readonly counts: ProgramCounts;
  readonly parameters: RunParameters | undefined;
}

/**
 * Draws the number of programs. A quarter of the runs have programs, all of one team. They use a separate
 * generator, so the rest of such a run starts as it would without them.
 */
export function drawPrograms(seed: number): ProgramCounts {
  const random = new Prng(seed ^ 0x636f6f72);
  const count = random.chance(0.25) ? 3 + random.below(4) : 0;
  return random.chance(0.5) ? { programs: count, applications: 0 } : { programs: 0, applications: count };
}

/**
 * The programs of a run. They reach the cluster through the production client and each node's production
 * server.
 */
export class Programs {
  readonly #parts: ProgramsParts;
  readonly #random: Prng;

  readonly #teams: readonly (readonly [team: Team, count: number])[];
  readonly #programs: (Program | SimWatcher)[] = [];
  readonly #violations: Violations = new Violations("client");
  /** The size limit of the change history. */
  readonly historyBytesMax: number;

  constructor(parts: ProgramsParts) {
    const { world, nodes, counts } = parts;
    const random = new Prng(parts.seed ^ 0x70726f67);
    this.#parts = parts;
    this.#random = random;

    this.historyBytesMax = parts.parameters?.historyBytesMax ?? random.pick([1 << 28, 20_000, 2_000]);
    this.#teams = [
      [new Coordination(world.knobs, world.scheduler, nodes), counts.programs],
      [new Applications(world), counts.applications && counts.applications + 1],
      [new EtcdUsers(world, new Prng(parts.seed ^ 0x65746364)), Math.min(counts.applications, 1)],
      [new DocumentUsers(), Math.min(counts.applications, 1)],
    ];
  }

  get counts(): ProgramCounts {
    return this.#parts.counts;
  }

  /** Must be called when a node's process has created its engine. */
  opened(nodeProcess: NodeProcess): void {
    for (const [team, count] of this.#teams) if (count > 0 && !nodeProcess.isStray) team.follow(nodeProcess);
  }

  /** Starts the programs. Must be called after the nodes were added. */
  begin(): void {
    for (const [team, count] of this.#teams)
      for (let i = 0; i < count; i++) this.#programs.push(team.programOf(i, this.#partsOfNext()));
    for (const program of this.#programs) program.begin();
  }

  /** Tells all programs to finish. */
  leave(): void {
    for (const program of this.#programs) program.leave();
  }

  /** Why the run cannot end yet, or undefined if all programs have ended and have seen all changes. */
  get waitsFor(): string | undefined {
    const busy = this.#programs.filter(({ isDone }) => !isDone).map(({ name }) => name);
    if (busy.length > 0) return `${busy} have not ended`;
    return this.#teams.map(([team]) => team.waitsFor).find((reason) => reason !== undefined);
  }

  judge(engine: Engine, isWhole: boolean): void {
    for (const [team, count] of this.#teams) if (count > 0) team.judge(engine, isWhole);
  }

  close(): void {
    for (const program of this.#programs) program.close();
  }

  finish(): readonly Violation[] {
    return [...this.#violations.all, ...this.#teams.flatMap(([team]) => team.finish())];
  }

  #partsOfNext(): ProgramParts {
    const { nodes, world, sockets } = this.#parts;
    return {
      name: `p${this.#programs.length + 1}`,
      scheduler: world.scheduler,
      random: new Prng(this.#random.uint32()),
      sockets,
      hosts: nodes.map(({ id }) => id),
      failed: (text) => this.#violations.add(text),
    };
  }
}
