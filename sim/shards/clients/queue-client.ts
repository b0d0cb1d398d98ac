import { AbsentWorker } from "../../checkers/applications/absent-worker.ts";
import { ReturnedElementsClient } from "../../checkers/applications/returned-elements.ts";
import { type Commands, outcomeOfAnswer } from "../../history/wire.ts";
import { Client } from "./client.ts";
import { RedisClient } from "./redis-client.ts";
import { queueKeys } from "./workload.ts";

/** Pushes unique elements and blocks for them, so that splits freeze keys on which clients are waiting. */
export class QueueClient extends RedisClient {
  #pushed = 0;

  protected async work(): Promise<void> {
    const key = this.random.pick(queueKeys);
    const element = `${this.name}.${++this.#pushed}`;
    const isPush = this.random.chance(0.4);
    const words = isPush ? ["RPUSH", key, element] : ["BLPOP", key, "0.4"];
    const commands: Commands = { type: "commands", argument: [words], isWrite: true };
    const { elements } = this.parts;
    await this.connected(key, async (connection) => {
      const answer = await this.call(connection, key, words);
      const outcome = answer === undefined ? "unknown" : outcomeOfAnswer(commands, answer).outcome;
      if (isPush && outcome === "known") elements.added(element);
      else if (!isPush && outcome === "unknown") elements.asked();
      else if (Array.isArray(answer)) elements.taken(answer[1], this.name);
    });
  }
}

/** Runs the rounds of an `AbsentWorker` and a `ReturnedElementsClient`, whose blocking commands are often forwarded to another shard. */
export class LeavingClient extends Client {
  readonly #worker = new AbsentWorker({
    ...this.parts,
    process: this.process,
    random: this.random,
    waiters: () => this.parts.nodes.flatMap(({ member }) => member?.deadlines.waiters ?? []),
    pickAddress: () => this.pickNode().client,
    isCutOff: (node) => this.parts.nodes.every(({ id }) => id === node || this.parts.sockets.isCut(id, node)),
  });

  readonly #returns = new ReturnedElementsClient({
    ...{ process: this.process, random: this.random, sockets: this.parts.sockets, database: 0 },
    pickAddress: () => this.pickNode().client,
  });

  protected async work(): Promise<void> {
    await Promise.all([this.#returns.round(), ...Array.from({ length: 6 }, () => this.#worker.round())]);
    for (const { text } of this.#returns.finish()) this.parts.failed(text);
  }
}
