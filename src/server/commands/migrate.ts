import type { Arguments } from "../../protocol/arguments.ts";
import { keysOptionAt } from "../../protocol/commands/keys.ts";
import type { ClientContext, LocalHandler } from "../context.ts";
import { Migration, type MigrationOptions } from "../transfer/migration.ts";
import { notAnInteger, syntaxError } from "./parsing.ts";

export const migrateHandlers: Readonly<Record<string, LocalHandler>> = { migrate };

/** As in Redis, this replaces a timeout that is not positive. */
const defaultTimeoutMs = 1_000;

/** MIGRATE host port key db timeout [COPY] [REPLACE] [AUTH password | AUTH2 username password] [KEYS key ...] */
function migrate(client: ClientContext, args: Arguments): void {
  const { out, server } = client;
  const options = parse(args);
  if (typeof options === "string") {
    out.error(options);
    return;
  }
  const refusal = options.isCopy ? undefined : server.replica.unavailability?.everyWrite;
  if (refusal !== undefined) {
    out.error(refusal);
    return;
  }
  const migration = new Migration(client, options);
  client.late.when(migration.run(), (failure) => {
    const error = failure === undefined ? migration.error : `ERR ${failure.message}`;
    if (error !== "") out.error(error);
    else out.simple(migration.hasFoundKeys ? "OK" : "NOKEY");
  });
}

/** Returns the options, or an error. */
function parse(args: Arguments): MigrationOptions | string {
  const keysAt = keysOptionAt(args, 0);
  let isCopy = false;
  let replaces = false;
  let credentials: Buffer[] = [];
  for (let at = 6; at < (keysAt || args.count); at++) {
    if (args.is(at, "copy")) isCopy = true;
    else if (args.is(at, "replace")) replaces = true;
    else if (args.is(at, "auth") && at + 1 < args.count) credentials = [args.copyOf(++at)];
    else if (args.is(at, "auth2") && at + 2 < args.count)
      credentials = [args.copyOf(++at), args.copyOf(++at)];
    else return syntaxError;
  }
  if (keysAt > 0 && args.lengthOf(3) > 0)
    return "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string";
  const [db, timeout] = [args.integer(4), args.integer(5)];
  if (db === undefined || timeout === undefined) return notAnInteger;
  return {
    target: { host: args.text(1), port: Number.parseInt(args.text(2), 10), credentials },
    db,
    timeoutMs: timeout > 0 ? Number(timeout) : defaultTimeoutMs,
    keys: keysAt > 0 ? args.copiesOf().slice(keysAt + 1) : [args.copyOf(3)],
    isCopy,
    replaces,
  };
}
