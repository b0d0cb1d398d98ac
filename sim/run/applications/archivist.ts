import type { Reply } from "../../../src/protocol/reply.ts";
import type { CopyChecker } from "../../checkers/applications/copies.ts";
import type { ProgramParts } from "../programs/program.ts";
import { Application } from "./application.ts";

/** The commands that add and read the elements of each kind of collection. */
const kinds = [
  { kind: "hash", add: "HSET", read: ["HKEYS"], isPaired: true },
  { kind: "list", add: "RPUSH", read: ["LRANGE", 0, -1], isPaired: false },
  { kind: "set", add: "SADD", read: ["SMEMBERS"], isPaired: false },
  { kind: "sorted set", add: "ZADD", read: ["ZRANGE", 0, -1], isPaired: true },
] as const;

/** The number of elements that one command adds. */
const addedTogether = 500;

/** Builds large collections and copies them with DUMP and RESTORE, as migration tools do. */
export class Archivist extends Application {
  readonly #copies: CopyChecker;

  constructor(parts: ProgramParts, copies: CopyChecker) {
    super(parts);
    this.#copies = copies;
  }

  protected async work(): Promise<void> {
    const { random, name } = this;
    const { kind, add, read, isPaired } = random.pick(kinds);
    const [key, copy] = [`${name}.original`, `${name}.copy`];
    await this.write("DEL", key, copy);
    const elements = Array.from({ length: random.pick([3, 300, 3_000]) }, (_, i) => `${i}`);
    for (let from = 0; from < elements.length; from += addedTogether) {
      const some = elements.slice(from, from + addedTogether);
      await this.write(add, key, ...(isPaired ? some.flatMap((element) => [element, element]) : some));
    }
    const dumped = await this.client.run<Reply>(
      { kind: "read", words: ["DUMP", key], bulkForm: "bytes", convert: (reply) => reply },
      undefined,
    );
    // The key was evicted.
    if (dumped === null) return;
    await this.write("RESTORE", copy, 0, dumped as Buffer, "REPLACE");
    const [command, ...range] = read;
    const copied = (await this.read(command, copy, ...range)) as readonly string[];
    if (copied.length > 0) this.#copies.compared(name, kind, elements, copied);
    await this.pause(random.below(2_000));
  }
}
