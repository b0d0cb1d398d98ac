import { ClientCore } from "../../../src/client/api/core.ts";
import { KvClientError } from "../../../src/client/errors.ts";
import { settingsOf } from "../../../src/client/options/options.ts";
import { type Reply, ReplyError } from "../../../src/protocol/reply.ts";
import type { KeyAction } from "../../history/history.ts";
import { wordsOf } from "../../history/wire.ts";
import { SimClock } from "../../machine/clock.ts";
import { epochMs } from "../../machine/machine.ts";
import { MachineTime } from "../../machine/machine-time.ts";
import { Client, replyMsMax } from "./client.ts";

/**
 * Uses the production client, which finds the shards and retries on its own. It knows only the addresses of the
 * first shard. A write that it reports as not applied must not be, and no retry may apply one twice.
 */
export class LibraryClient extends Client {
  #core: ClientCore | undefined;
  #calls = 0;

  protected async work(): Promise<void> {
    const { random } = this;
    const actions = Array.from({ length: random.pick([1, 1, 3]) }, () => this.parts.workload.single(random));
    await Promise.all(
      actions.map((action) =>
        this.record(action, { process: `${this.name}.${this.#calls++}` }, this.#send(action)),
      ),
    );
  }

  async #send(action: KeyAction): Promise<Reply | undefined> {
    this.#core ??= this.#connect();
    const kind = action.type === "get" ? "read" : "write";
    try {
      return await this.#core.run({ kind, words: wordsOf(action), convert: (reply) => reply }, undefined);
    } catch (error) {
      if (!(error instanceof KvClientError)) throw error;
      return error.applied === "no" ? new ReplyError(`${error.code} ${error.message}`) : undefined;
    }
  }

  #connect(): ClientCore {
    const { process, random } = this;
    const { world, nodes, sockets } = this.parts;
    const seeds = nodes.filter(({ shard }) => shard === 0).map(({ client }) => client);
    const settings = settingsOf(seeds, {
      timeout: replyMsMax,
      connectTimeout: 500,
      silence: 500,
      heartbeat: 1_000,
    });
    const time = new MachineTime(world.scheduler, { wallMs: epochMs, rate: 1 });
    const clock = new SimClock(process, time, random, { turnMs: 0.01, latenessMs: 1 });
    return new ClientCore(
      settings,
      { dialer: sockets.dialerOf(process), clock },
      () => random.uint32() / 2 ** 32,
    );
  }
}
