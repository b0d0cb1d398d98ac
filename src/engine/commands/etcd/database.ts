import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { lastUnmarkedRevision, mayBeEtcdKey } from "../../state/eviction/unmarked-keys.ts";
import type { State } from "../../state/state.ts";
import { etcdDatabaseRow } from "../../state/stored-settings.ts";
import { isEtcdKey } from "../../storage/memory/record.ts";
import { readDatabase } from "../shared/arguments.ts";
import { syntaxError } from "../shared/errors.ts";

/** The command that changes the setting `etcd-database`. */
export const etcdDatabaseCommands: EngineCommands = {
  "etcd|database": { run: selectDatabase, since: 8, allocates: "request", event: ["silent", "swapdb"] },
};

/**
 * ETCD DATABASE index [MOVE | LEAVE | INITIAL]: selects the database that the etcd API serves. Database 0 is
 * shared with Redis clients; any other is reserved, so FLUSHALL, SWAPDB and eviction leave it alone. Without
 * an option, the command fails if etcd clients have keys, which they would no longer see, or if it would
 * reserve a database that is not empty.
 *
 * - MOVE moves all keys to the new database, with their revisions and leases.
 * - LEAVE leaves them where they are.
 * - INITIAL is sent for `--etcd-database`. It does nothing if a database was selected before, and selects
 *   database 0 if etcd clients have keys there. It replies with the number of keys that it has reserved.
 */
function selectDatabase(x: Execution): void {
  const { args, state, out } = x;
  const option = args.count === 3 ? "" : ["move", "leave", "initial"].find((name) => args.is(3, name));
  if (option === undefined || args.count > 4) {
    out.error(syntaxError);
    return;
  }
  const target = readDatabase(x, 2);
  if (target === undefined) return;
  const [from, to] = [state.etcdDatabase, target.db];
  if (option === "initial") {
    if (state.settings.get(etcdDatabaseRow) === undefined) select(x, hasEtcdKeys(state) ? from : to);
    out.integer(state.etcdDatabase === from ? 0 : target.records);
    return;
  }
  if (from === to || option === "leave") {
    select(x, to);
  } else if (option === "move") {
    if (target.records > 0) {
      out.error(`ERR database ${to} is not empty: empty it, or choose another one`);
      return;
    }
    state.databases.swap(from, to);
    select(x, to);
  } else if (hasEtcdKeys(state)) {
    out.error(
      `ERR etcd clients have keys in database ${from}: ETCD DATABASE ${to} MOVE moves all of its keys, ` +
        `including those of Redis clients, and ETCD DATABASE ${to} LEAVE moves none`,
    );
    return;
  } else if (to !== 0 && target.records > 0) {
    out.error(
      `ERR database ${to} is not empty: choose another one, or reserve it with its keys by ETCD DATABASE ${to} LEAVE`,
    );
    return;
  } else select(x, to);
  out.ok();
}

/**
 * Stores `etcd-database`. If it changes, earlier revisions count as compacted, so that etcd clients list
 * their keys again.
 */
function select(x: Execution, db: number): void {
  const { history, settings, keyspaces, etcdDatabase } = x.state;
  if (db !== etcdDatabase) {
    x.changed = true;
    if (history.isKept(etcdDatabase) && !history.isKept(db)) {
      keyspaces[db]!.orderKeys();
      history.keep(db);
    }
    if (history.isKept(db)) history.restart(db);
  }
  settings.set(new Map([[etcdDatabaseRow, String(db)]]), 0, false);
}

/**
 * Whether the etcd database has a key that an etcd client has written, or may have written under release
 * 0.1.0, which did not flag such keys.
 */
function hasEtcdKeys(state: State): boolean {
  const keyspace = state.keyspaces[state.etcdDatabase]!;
  if (state.etcdDatabase !== 0) return keyspace.records > 0;
  const unmarked = lastUnmarkedRevision(state);
  let isFound = false;
  const visit = (handle: number): void => {
    isFound ||= isEtcdKey(keyspace.arena, handle) || mayBeEtcdKey(keyspace.arena, handle, unmarked);
  };
  for (let hash = 0; hash >= 0 && !isFound;) hash = keyspace.walk(hash, keysPerStep, visit);
  return isFound;
}

/** The number of keys that `hasEtcdKeys` examines before it checks whether it can stop. */
const keysPerStep = 1_000;
