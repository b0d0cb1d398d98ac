import type { Command } from "commander";
import { formatAddress } from "../../base/address.ts";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { ConfigReading } from "../../node/config.ts";
import { ConfigError } from "../../settings/config-error.ts";
import { colorsFor, write } from "../print/output.ts";

/**
 * Registers `kvorum config`. `addOptions` adds a flag for each setting, but only when this command is being
 * run.
 */
export function addConfigCommand(program: Command, addOptions: (command: Command) => Command): void {
  const config = addOptions(program.command("config"))
    .option("--json", "print as JSON")
    .addHelpText(
      "after",
      "\nExamples:\n  KVORUM_TIMEOUT=60 kvorum config --config kvorum.yaml\n  kvorum config check kvorum.yaml",
    )
    .action((options: { json?: true }, command: Command) => print(command, options.json === true));
  addOptions(config.command("check"))
    .usage("[FILE] [options]")
    .description("Validate a configuration and list all problems, without starting a node")
    .addHelpText(
      "after",
      "\nExamples:\n  kvorum config check --memory --config kvorum.yaml\n  kvorum config check /etc/redis/redis.conf",
    )
    .action((_options: unknown, command: Command) => check(command));
}

/** Reads the configuration and validates the certificate files that it refers to. */
async function read(command: Command): Promise<ConfigReading> {
  const { readConfigOf } = await import("../setting-options.ts");
  const reading = await readConfigOf(command);
  const { config, refusals, warnings } = reading;
  if (config.tls === undefined || config.tls.files.key === "") return reading;
  const { checkCertificates } = await import("../../node/tls.ts");
  try {
    return { ...reading, warnings: [...warnings, ...checkCertificates(config.tls)] };
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    return { ...reading, refusals: [...refusals, error.message] };
  }
}

async function print(command: Command, asJson: boolean): Promise<void> {
  const { settings, refusals, warnings, notes } = await read(command);
  const { stdout, stderr } = process;
  await report(notes, warnings);
  if (asJson) {
    const values = settings.map(({ name, value, source }) => [name, { value, source }]);
    await write(stdout, `${JSON.stringify(Object.fromEntries(values), undefined, 2)}\n`);
    return;
  }
  await write(stdout, await tableOf(settings));
  for (const refusal of refusals) await write(stderr, `kvorum start would refuse this: ${refusal}\n`);
}

async function report(notes: readonly string[], warnings: readonly string[]): Promise<void> {
  for (const note of notes) await write(process.stderr, `note: ${note}\n`);
  for (const warning of warnings) await write(process.stderr, `kvorum: ${warning}\n`);
}

async function tableOf(settings: ConfigReading["settings"]): Promise<string> {
  const { default: Table } = await import("cli-table3");
  const table = new Table({
    chars: noLines,
    style: { "padding-left": 0, "padding-right": 2, compact: true },
  });
  table.push(["SETTING", "VALUE", "SOURCE"].map(colorsFor(process.stdout).bold));
  for (const { name, value, source } of settings)
    table.push([name, value === "" ? "(none)" : String(value), source]);
  return `${table.toString().replace(/ +$/gm, "")}\n`;
}

/** Table characters for a borderless table, which tools such as `cut` can also parse. */
const noLines = Object.fromEntries(
  ["top", "top-mid", "top-left", "top-right", "bottom", "bottom-mid", "bottom-left", "bottom-right"]
    .concat(["left", "left-mid", "mid", "mid-mid", "right", "right-mid", "middle"])
    .map((place) => [place, ""]),
);

async function check(command: Command): Promise<void> {
  const { config, refusals, warnings, notes } = await read(command);
  const { countedBaseline, noRoomWarning } = await import("../../server/memory/baseline.ts");
  const { server } = config;
  const noRoom = noRoomWarning(server.maxmemoryBytes, countedBaseline(server, limits.programBytesMax));
  await report(notes, warnings.concat(noRoom ?? []));
  if (refusals.length > 0) throw new ConfigError(refusals);
  const address = formatAddress(config);
  await write(process.stdout, `the configuration is valid: node ${config.id} would listen on ${address}\n`);
}
