import { limits } from "../../../base/limits.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import {
  configuredPasswordRow,
  databasesRow,
  renamesRowPrefix,
  requirepassRow,
} from "../../state/stored-settings.ts";
import { syntaxError } from "../shared/errors.ts";

export const settingCommands: EngineCommands = {
  "kvorum|settings": { run: storeSettings, since: 8, allocates: "request", event: "none" },
  "kvorum|configure": { run: configure, since: 9, allocates: "request", event: "none" },
};

/**
 * Maximum number of arguments, and maximum bytes per argument, which keep the command fast. Cluster members
 * send far less than this.
 */
const argumentsMax = 256;
const argumentBytesMax = 256;

/**
 * KVORUM SETTINGS <ALWAYS | IFNEWER> time name value [name value ...]: stores cluster-wide settings in the
 * replicated state. See `StoredSettings.set`.
 */
function storeSettings({ args, state, out }: Execution): void {
  let isValid = args.count % 2 === 0 && args.count <= argumentsMax;
  for (let i = 2; isValid && i < args.count; i++) isValid = args.lengthOf(i) <= argumentBytesMax;
  const onlyIfNewer = args.is(2, "ifnewer");
  if (!isValid || !(onlyIfNewer || args.is(2, "always")) || !/^\d{1,15}$/.test(args.text(3))) {
    out.error(syntaxError);
    return;
  }
  const values = new Map<string, string>();
  for (let i = 4; i < args.count; i += 2) values.set(args.text(i), args.text(i + 1));
  state.settings.set(values, Number(args.text(3)), onlyIfNewer);
  if (values.has(requirepassRow) || values.has(configuredPasswordRow)) state.users.recordWrite();
  out.ok();
}

/**
 * KVORUM CONFIGURE member-id databases renames: stores the startup settings of a member that decide the results of
 * log entries. Once stored, the number of databases only grows, and it always includes those that are in use.
 */
function configure({ args, state, out }: Execution): void {
  const wanted = Number(args.integer(3) ?? 0);
  const isTooLong = args.lengthOf(2) > argumentBytesMax || args.lengthOf(4) > limits.configBytesMax;
  if (wanted < 1 || wanted > limits.databasesMax || isTooLong) {
    out.error(syntaxError);
    return;
  }
  const { settings, keyspaces, etcdDatabase } = state;
  const highestUsed = Math.max(
    etcdDatabase,
    keyspaces.findLastIndex(({ records }) => records > 0),
  );
  const databases = Math.max(wanted, settings.storedDatabases ?? highestUsed + 1);
  const rows = new Map([
    [databasesRow, String(databases)],
    [renamesRowPrefix + args.text(2), args.text(4)],
  ]);
  settings.set(rows, 0, false);
  out.ok();
}
