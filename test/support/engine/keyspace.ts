import { Databases } from "../../../src/engine/state/databases.ts";
import { State } from "../../../src/engine/state/state.ts";
import type { ApplyContext } from "../../../src/engine/storage/keys/apply-context.ts";
import type { Keyspace } from "../../../src/engine/storage/keys/keyspace.ts";

/** An empty keyspace whose time and revision the test sets through `context`. */
export function newKeyspace(context: ApplyContext): Keyspace {
  const hashKey = [1, 2] as const;
  return new Databases({ ...new State(hashKey), context }, hashKey).keyspaces[0]!;
}
