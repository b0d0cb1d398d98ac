import {
  Collection,
  elements,
  type Form,
  type FormOptions,
  type MatchOptions,
  type Stored,
} from "./collection.ts";
import { bulk, isSome, type Value, whole } from "./commands.ts";
import type { Pages } from "./pages.ts";
import type { OperationOptions } from "./runner.ts";

/** The set stored at a key: unique members in no particular order. */
export class MemberSet<T extends Value> extends Collection {
  /** Adds one or more members. Resolves with the number of new members. */
  add(members: T | readonly T[], options?: OperationOptions): Promise<number> {
    return this.writeEach("SADD", members, options);
  }

  /** Whether the set contains `member`. */
  has(member: T, options?: OperationOptions): Promise<boolean> {
    return this.run("read", "SISMEMBER", [member], isSome, options);
  }

  /** Removes one or more members. Resolves with the number of members removed. */
  delete(members: T | readonly T[], options?: OperationOptions): Promise<number> {
    return this.writeEach("SREM", members, options);
  }

  /** Reads all members. */
  getAll<A extends Form = "text">(options?: FormOptions<A>): Promise<Stored<T, A>[]> {
    return this.run("read", "SMEMBERS", [], elements, options);
  }

  /** Removes and returns a random member. Resolves with null if the set is empty. */
  pop<A extends Form = "text">(options?: FormOptions<A>): Promise<Stored<T, A> | null> {
    return this.run("write", "SPOP", [], bulk, options);
  }

  /** The number of members. */
  size(options?: OperationOptions): Promise<number> {
    return this.run("read", "SCARD", [], whole, options);
  }

  /** Iterates over the members, in no particular order. */
  scan<A extends Form = "text">(options: MatchOptions<A> = {}): Pages<Stored<T, A>> {
    return this.scanBy("SSCAN", options, elements);
  }

  [Symbol.asyncIterator](): AsyncGenerator<Stored<T, "text">, void, undefined> {
    return this.scan()[Symbol.asyncIterator]();
  }
}
