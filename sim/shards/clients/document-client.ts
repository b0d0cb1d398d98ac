import { appliedBy } from "../../../src/base/errors.ts";
import { ReplyError } from "../../../src/protocol/reply.ts";
import { DocumentChecker } from "../../checkers/applications/documents.ts";
import { RedisClient } from "./redis-client.ts";

/** Changes JSON documents by path while their slots move, and reads them back. */
export class DocumentClient extends RedisClient {
  readonly #documents = Array.from({ length: 6 }, (_, i) => new DocumentChecker(`${this.name}.${i}`));

  protected async work(): Promise<void> {
    const document = this.random.pick(this.#documents);
    const { key } = document;
    const write = this.random.chance(0.7) ? document.nextWrite(this.random) : undefined;
    const words = write?.words ?? ["JSON.GET", key];
    const reply = await this.connected(key, (connection) => this.call(connection, key, words));
    if (reply instanceof ReplyError) {
      if (appliedBy(reply.code) === "no") write?.settle(false);
    } else if (reply !== undefined) {
      if (write === undefined) document.saw(reply === null ? null : String(reply));
      else write.settle(true);
    }
    for (const problem of document.problems.splice(0)) this.parts.failed(problem);
  }
}
