import { ReplyError } from "../../../src/protocol/reply.ts";
import type { Action } from "../../history/history.ts";
import type { Numbered } from "../../history/wire.ts";
import { firstKeyOf, RedisClient } from "./redis-client.ts";

interface Write {
  readonly action: Action;
  readonly number: Numbered;
}

interface Session {
  readonly id: string;
  /** The writes so far, in order. */
  readonly writes: Write[];
  /** The hash tag that gets most writes, which keeps the session open in one shard while it ends in others. */
  readonly favorite: string;
}

/** The short TTL lets a session end in a shard that it rarely uses. */
const ttlsMs = [250, 250, 60_000];
const attemptsMax = 8;

/**
 * Numbers its increments, and retries them at other nodes. It also repeats old writes, as a delayed request
 * would. All attempts of a write must get the same reply, in whichever shard they arrive.
 */
export class SessionClient extends RedisClient {
  #session: Session | undefined;

  protected async work(): Promise<void> {
    const { random } = this;
    const session = this.#session;
    if (session === undefined || random.chance(0.02)) await this.#open();
    else if (session.writes.length > 0 && random.chance(0.15))
      await this.#attempt(random.pick(session.writes));
    else await this.#write(session);
  }

  async #open(): Promise<void> {
    const { random } = this;
    const { workload, sessionIds } = this.parts;
    const favorite = workload.pickTag(random);
    await this.connected(favorite, async (connection) => {
      const id = await this.call(connection, favorite, ["SESSION", "OPEN", String(random.pick(ttlsMs))]);
      if (typeof id !== "number") return;
      sessionIds.issued(String(id), connection.address);
      this.#session = { id: String(id), writes: [], favorite };
    });
  }

  async #write({ id, writes, favorite }: Session): Promise<void> {
    const { random } = this;
    const action = this.parts.workload.increment(random, random.chance(0.7) ? favorite : undefined);
    const sequence = writes.length + 1;
    const write = { action, number: { session: id, sequence, low: Math.max(1, sequence - 20) } };
    writes.push(write);
    for (let attempts = 0; attempts < attemptsMax && this.#session !== undefined; attempts++) {
      if (await this.#attempt(write)) return;
      await this.pause(random.below(50));
    }
  }

  /** Sends a write once. Resolves with whether it has a reply. */
  async #attempt({ action, number }: Write): Promise<boolean> {
    const sent = await this.connected(firstKeyOf(action), (connection) =>
      this.perform(connection, action, number),
    );
    const hasEnded = sent?.answer instanceof ReplyError && sent.answer.code === "NOSESSION";
    // A session that has ended in one shard may still be open in others.
    if (hasEnded && this.random.chance(0.3)) this.#session = undefined;
    return hasEnded || sent?.outcome === "known";
  }
}
