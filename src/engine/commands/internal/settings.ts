import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { configuredPasswordRow, requirepassRow } from "../../state/stored-settings.ts";
import { syntaxError } from "../shared/errors.ts";

export const settingCommands: EngineCommands = {
  "kvorum|settings": { run: storeSettings, since: 8, allocates: "request", event: "none" },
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
