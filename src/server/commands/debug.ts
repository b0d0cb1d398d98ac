import { limits } from "../../base/limits.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { bytes } from "../../settings/types.ts";
import type { ClientContext, LocalHandler } from "../context.ts";
import { writeExample } from "./debug-protocol.ts";

/**
 * DEBUG. SLEEP is always available. The other subcommands inspect the node's internals without a time limit,
 * and require `enable-debug-command`. Those that control a part of Redis that kvorum lacks are accepted and
 * ignored, so that Redis' test suite runs.
 */
export const debugHandlers: Readonly<Record<string, LocalHandler>> = {
  "debug|sleep": sleep,
  ...guarded({
    "debug|digest": ({ out, server }) => out.simple(server.replica.store.digest()),
    "debug|digest-value": digestValues,
    "debug|error": ({ out }, args) => out.error(args.text(2).replace(/[\r\n]/g, " ")),
    "debug|loadaof": reload,
    "debug|log": log,
    "debug|object": describe,
    "debug|pause-cron": ({ out }) => out.ok(),
    "debug|protocol": ({ out }, args) => writeExample(out, args.text(2).toLowerCase()),
    "debug|quicklist-packed-threshold": setPackedThreshold,
    "debug|reload": reload,
    "debug|set-active-expire": ({ out }) => out.ok(),
  }),
};

function guarded(handlers: Readonly<Record<string, LocalHandler>>): Record<string, LocalHandler> {
  const entries = Object.entries(handlers).map(([name, run]): [string, LocalHandler] => [
    name,
    (client, args, command) => {
      if (mayDebug(client)) run(client, args, command);
      else client.out.error(notAllowed);
    },
  ]);
  return Object.fromEntries(entries);
}

function mayDebug({ server, state }: ClientContext): boolean {
  const { debugCommand } = server.settings;
  if (debugCommand !== "local") return debugCommand === "yes";
  return state.isLocal;
}

const notAllowed =
  'ERR DEBUG command not allowed. If the enable-debug-command option is set to "local", you can run it from a local ' +
  "connection, otherwise you need to set this option in the configuration file, and then restart the server.";

/**
 * DEBUG SLEEP seconds: only this connection waits, whereas Redis blocks all clients. A non-numeric argument
 * counts as 0, as in Redis. A transaction cannot be suspended, so inside one it blocks the whole node, and
 * requires `enable-debug-command`.
 */
function sleep(connection: ClientContext, args: Arguments): void {
  const { out } = connection;
  const seconds = Number.parseFloat(args.text(2));
  const sleepMs = Number.isNaN(seconds) ? 0 : Math.max(0, seconds * 1000);
  if (sleepMs > limits.sleepMsMax) {
    out.error(`ERR DEBUG SLEEP takes at most ${limits.sleepMsMax / 1000} seconds`);
    return;
  }
  if (connection.mayAnswerLater) connection.late.after(sleepMs, () => out.ok());
  else if (mayDebug(connection)) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, sleepMs);
    out.ok();
  } else out.error("ERR DEBUG SLEEP is not possible inside a transaction without enable-debug-command");
}

/** DEBUG DIGEST-VALUE key …: returns a digest of each value, or all zeros for a missing key. */
function digestValues({ out, server, state }: ClientContext, args: Arguments): void {
  out.array(args.count - 2);
  for (let i = 2; i < args.count; i++) out.simple(server.replica.store.digestOf(state.db, args.copyOf(i)));
}

/**
 * DEBUG OBJECT key. Tools read the encoding and `serializedlength`, which is the size of the DUMP payload.
 */
function describe({ out, server, state }: ClientContext, args: Arguments): void {
  const keyInfo = server.replica.store.describe(state.db, args.copyOf(2));
  if (keyInfo === undefined) {
    out.error("ERR no such key");
    return;
  }
  const { place, encoding, dumpedBytes, idleSeconds } = keyInfo;
  const usedSeconds = Math.floor(server.clock.wallMs() / 1000) - idleSeconds;
  out.simple(
    `Value at:0x${place.toString(16)} refcount:1 encoding:${encoding} serializedlength:${dumpedBytes} ` +
      `lru:${usedSeconds % 2 ** 24} lru_seconds_idle:${idleSeconds}`,
  );
}

/**
 * DEBUG RELOAD: serializes the state as a snapshot and loads it again as a check. The node keeps its current
 * state.
 */
function reload({ out, server }: ClientContext): void {
  const fault = server.replica.store.reloadFault();
  if (fault === "") out.ok();
  else out.error(`ERR ${fault}`);
}

function log({ out, server }: ClientContext, args: Arguments): void {
  server.parts.logger.info(`DEBUG LOG: ${args.quoted(2)}`);
  out.ok();
}

/**
 * DEBUG QUICKLIST-PACKED-THRESHOLD size: validated and ignored, since large list elements have no separate
 * encoding here.
 */
function setPackedThreshold({ out }: ClientContext, args: Arguments): void {
  const threshold = bytes.parse(args.text(2), "config");
  if (typeof threshold === "number" && threshold <= 2 ** 32 - 2 ** 20) out.ok();
  else out.error("ERR argument must be a memory value bigger than 1 and smaller than 4gb");
}
