import { limits } from "../../src/base/limits.ts";
import type { StallParts } from "../health/stall-phase.ts";
import { SimProcess } from "../machine/process.ts";
import type { Cut } from "../network/partition.ts";
import type { Prng } from "../prng.ts";
import { drawThresholds } from "../run/low-limits.ts";
import { Connection } from "../shards/clients/connection.ts";
import { type NodeParts, ShardNode } from "../shards/node.ts";
import { ProgramClient, type Transcript } from "./client.ts";
import { LargeReplies } from "./large-replies.ts";
import { drawProgram, type Program, type ProgramOptions } from "./program.ts";

/** The number of clients that have their own keys, unless there are more nodes. */
const ownersMin = 6;

/**
 * Sends random programs of all commands to every member of a settled cluster:
 *
 * 1. A single in-memory node executes the programs of the clients that own their keys.
 * 2. With lowered thresholds, the cluster must give them the same replies, while further clients share keys.
 * 3. All clients share keys, and members are cut off. Each command must still get exactly one reply.
 * 4. A client requests replies above lowered limits. Each request must get a reply or a closed connection.
 */
export class CommandPhase {
  readonly #parts: StallParts;
  readonly #pipelines: number;
  readonly #random: Prng;
  readonly #process: SimProcess;
  readonly #reference: ShardNode;
  readonly #clients: { readonly pending: string }[] = [];

  constructor(parts: StallParts & NodeParts, pipelines: number) {
    const { world, flags } = parts;
    this.#parts = parts;
    this.#pipelines = pipelines;
    this.#random = world.fork();
    this.#process = new SimProcess("application", world.scheduler, world.fork());
    this.#reference = new ShardNode(0, 0, { ...parts, flags: { databases: flags.databases! }, started() {} });
  }

  /** Describes the pipelines that wait for replies. */
  get pending(): string {
    return this.#clients.map(({ pending }) => pending).join("");
  }

  async run(): Promise<void> {
    try {
      await this.#compare();
      await this.#disrupt();
      await this.#requestLargeReplies();
    } catch (error) {
      this.#parts.failed((error as Error).message);
    }
  }

  async #compare(): Promise<void> {
    const nodes = this.#parts.shards.flat();
    // Reads take a different path at a member that has no writes of its own.
    const quiet = this.#random.pick(nodes);
    const others = nodes.length > 1 ? nodes.filter((node) => node !== quiet) : nodes;
    const programs = Array.from({ length: Math.max(ownersMin, nodes.length) }, (_, at) =>
      this.#draw(at + 1, others.includes(nodes[at % nodes.length]!) ? "mixed" : "reading"),
    );
    this.#reference.enter({ memory: true });
    while (!this.#reference.isReady) await this.#pause(1);
    const expected = await Promise.all(programs.map((program) => this.#send(this.#reference, program)));
    this.#reference.discard();

    // The run restores all limits when it ends.
    const thresholds = drawThresholds(this.#random);
    Object.assign(limits, thresholds);
    this.#parts.world.trace.note(`thresholds: ${JSON.stringify(thresholds)}`);
    await Promise.all([
      ...programs.map((program, at) => this.#send(nodes[at % nodes.length]!, program, expected[at])),
      ...[1, 2, 3].map(() => this.#send(this.#random.pick(others), this.#draw(0, "mixed"))),
    ]);
  }

  async #disrupt(): Promise<void> {
    const { shards, sockets, world } = this.#parts;
    const random = this.#random;
    const nodes = shards.flat();
    const isolate = async (): Promise<void> => {
      await this.#pause(20 + random.below(200));
      const victim = random.pick(nodes).id;
      const cuts = nodes.flatMap(({ id }): Cut[] =>
        id === victim
          ? []
          : [
              [id, victim],
              [victim, id],
            ],
      );
      world.trace.note(`${victim} is cut off`);
      world.faults.count("partition");
      sockets.cut(cuts);
      await this.#pause(random.pick([100, 1_500, 6_000]));
      sockets.heal(cuts);
    };
    const clients = [...nodes, random.pick(nodes)].map((node) =>
      this.#send(node, this.#draw(0, "disruptive")),
    );
    await Promise.all([...clients, isolate().then(isolate)]);
  }

  #requestLargeReplies(): Promise<void> {
    const { shards, sockets } = this.#parts;
    const client = new LargeReplies({
      random: this.#random,
      addresses: shards.flat().map(({ client }) => client),
      connect: (address) => new Connection(sockets.dialerOf(this.#process), address),
      pause: (ms) => this.#pause(ms),
    });
    this.#clients.push(client);
    return client.run();
  }

  /** Programs with the same `owner` use the same keys. */
  #draw(owner: number, kind: ProgramOptions["kind"]): Program {
    const { shards } = this.#parts;
    return drawProgram(this.#random, {
      scope: { tags: [`{a${owner}}`, `{b${owner}}`], databases: [2 * owner + 2, 2 * owner + 3] },
      pipelines: this.#pipelines,
      members: shards[0]!.length,
      isSharded: shards.length > 1,
      kind,
    });
  }

  #send(node: ShardNode, program: Program, expected?: Transcript): Promise<Transcript> {
    const client = new ProgramClient(this.#parts.sockets.dialerOf(this.#process), node.client, this.#random);
    this.#clients.push(client);
    return client.run(program, expected);
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#parts.world.scheduler.after(ms, resolve));
  }
}
