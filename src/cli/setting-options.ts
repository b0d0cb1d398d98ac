import { type Command, Option } from "commander";
import { nearestName } from "../base/nearest-name.ts";
import { type ConfigReading, readConfig } from "../node/config.ts";
import { readForeignFlags } from "../settings/foreign/flags.ts";
import { withIncludes } from "../settings/foreign/redis-conf.ts";
import { loadConfigFile } from "../settings/load-file.ts";
import { configFileVariable } from "../settings/read-settings.ts";
import { settings } from "../settings/table.ts";
import { advancedHeading } from "./help.ts";
import { normalizeArguments } from "./normalize-arguments.ts";

/** The settings that docs/operations/production.md uses, in the order of the help. */
const mainNames: readonly string[] = [
  "id",
  "listen",
  "data",
  "cluster",
  "join",
  "requirepass",
  "tls-cert-file",
  "tls-key-file",
  "tls-ca-cert-file",
  "tls-cluster",
  "maxmemory",
  "maxmemory-policy",
  "maxmemory-databases",
  "backup-dir",
  "backup-log-interval",
  "etcd-listen",
  "etcd-database",
  "http-listen",
  "redis-mode",
];

/** Adds --config and a flag for each setting to a command. `readConfigOf` handles the flags of Redis and etcd. */
export function addSettingOptions(command: Command): Command {
  const formats = "YAML file of kvorum or etcd, or a redis.conf; flags and variables take precedence";
  command.addOption(new Option("--config <FILE>", formats).env(configFileVariable));
  command.addOption(new Option("--config-file <FILE>", "etcd's name for --config").hideHelp());
  const main = mainNames.map((name) => settings.find((setting) => setting.name === name)!);
  for (const setting of new Set([...main, ...settings])) {
    const { flag, type, placeholder = type.placeholder, help, default: initial, variable } = setting;
    const more = [
      placeholder === undefined || initial === "" ? [] : [`default: ${initial}`],
      variable,
    ].flat();
    const usage = placeholder === undefined ? flag : `${flag} <${placeholder}>`;
    const option = new Option(usage, `${help} (${more.join("; ")})`);
    if (!main.includes(setting)) option.helpGroup(advancedHeading);
    // Repeated --client-output-buffer-limit flags accumulate, because each can name another class of clients.
    if (setting.key === "outputLimits")
      option.argParser((value, before) => (before ? `${before} ${value}` : value));
    command.addOption(option);
  }
  return command
    .allowUnknownOption()
    .allowExcessArguments()
    .addHelpText(
      "after",
      "\nThe flags of redis-server and etcd are also accepted, such as --port and --initial-cluster.",
    );
}

/** Reads the configuration from a command's options, the environment and the file. */
export async function readConfigOf(command: Command): Promise<ConfigReading> {
  const { flags: foreignFlags, unknown } = readForeignFlags(command.args);
  const unexpected = unknown ?? (foreignFlags.length > 0 ? strayArgument(command) : undefined);
  if (unexpected !== undefined) command.error(unknownArgument(unexpected, command));
  const options = command.optsWithGlobals<Record<string, unknown>>();
  const path = options.configFile ?? options.config;
  const file = typeof path === "string" ? await loadConfigFile(path) : undefined;
  const flags = Object.fromEntries(
    settings.map(({ name, flag }) => [name, options[new Option(flag).attributeName()]]),
  );
  const includes = foreignFlags.filter(({ name }) => name === "include");
  return readConfig({
    flags,
    foreignFlags: foreignFlags.filter((flag) => !includes.includes(flag)),
    environment: process.env,
    file: withIncludes(file, includes),
  });
}

/**
 * Returns an extra argument after one of kvorum's own options, if there is one. Commander removes those options
 * from `command.args`, so the argument would seem to belong to an earlier flag of Redis or etcd.
 */
function strayArgument(command: Command): string | undefined {
  const words = normalizeArguments(programOf(command), process.argv.slice(2));
  for (let i = 0; i < words.length; i++) {
    const option = command.options.find(({ long }) => long === words[i]!.split("=")[0]);
    if (option === undefined) continue;
    if (option.required && !words[i]!.includes("=")) i++;
    const next = words[i + 1];
    if (next !== undefined && !next.startsWith("-") && next !== command.name()) return next;
  }
  return undefined;
}

function programOf(command: Command): Command {
  return command.parent === null ? command : programOf(command.parent);
}

/** Returns the error for an argument that no program knows, in the format of Commander's own errors. */
function unknownArgument(word: string, { options }: Command): string {
  // The word is not shown, because it may be the second half of an unquoted password.
  if (!word.startsWith("-"))
    return "error: too many arguments; a configuration file goes after --config, or before all flags";
  const flag = word.replace(/=.*/s, "");
  const meant = nearestName(
    flag.replace(/^--?/, ""),
    options.filter(({ hidden }) => !hidden).map((option) => option.name()),
  );
  return `error: unknown option '${flag}'${meant === undefined ? "" : `\n(Did you mean --${meant}?)`}`;
}
