import { ConfigError } from "../../settings/config-error.ts";
import { suggestSetting } from "../../settings/suggestions.ts";
import { type Setting, settings } from "../../settings/table.ts";
import { type Environment, variablesOf } from "../../settings/variables.ts";
import { type ConfigReading, readConfig } from "../config.ts";
import { optionNameOf } from "./option-name.ts";
import { type HostOptions, supervisorSettings } from "./options.ts";

/** Values by the documented name of their setting. */
export type NamedValues = Readonly<Record<string, unknown>>;

export interface Overrides {
  /** Replace the documented defaults. */
  readonly defaults?: NamedValues;
  /** Replace the options. */
  readonly fixed?: NamedValues;
}

/** The source that errors name for the value of an option. */
const source = "option";

const settingsByName: ReadonlyMap<string, Setting> = new Map(
  settings.flatMap((setting) => [setting.name, optionNameOf(setting.name)].map((name) => [name, setting])),
);

/** Throws ConfigError unless `options` is an object, as a caller without type checks might pass anything. */
export function checkIsObject(options: unknown): void {
  if (typeof options === "object" && options !== null && !Array.isArray(options)) return;
  throw new ConfigError([`expected an object of options, such as { memory: true }, got ${kindOf(options)}`]);
}

/**
 * Reads the options of `startNode` like the flags of `kvorum start`. Throws a ConfigError that lists all
 * invalid values. The caller must check the `refusals` of the result.
 */
export function readOptions(options: HostOptions, { defaults, fixed }: Overrides = {}): ConfigReading {
  const { logger, environment = {}, ...given } = options;
  const flags: Record<string, unknown> = {};
  const problems: string[] = [];
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined) continue;
    const setting = settingsByName.get(name);
    const problem = setting === undefined ? unknownName(name) : problemOf(setting, value, flags);
    if (problem === undefined) flags[setting!.name] = value;
    else problems.push(`${setting?.name ?? name} (${source}): ${problem}`);
  }
  if (logger !== undefined && logMethods.some((method) => typeof logger?.[method] !== "function"))
    problems.push(`logger (${source}): expected an object with the methods ${logMethods.join(", ")}`);
  const ownDefaults = { listen: "127.0.0.1:0", loglevel: logger ? "info" : "silent", ...defaults };
  const entries = Object.entries(ownDefaults).map(([name, value]) => ({ name, value, source: "default" }));
  return readConfig({
    flags: { ...flags, ...fixed },
    flagSource: source,
    environment: withVersionHold(environment),
    file: { entries, problems, warnings: [] },
  });
}

/**
 * Adds the process' variables for `engine-version-max`, unless `environment` has its own. A node that ignored them would
 * upgrade its data irreversibly.
 */
function withVersionHold(environment: Environment): Environment {
  const names = variablesOf(settingsByName.get("engine-version-max")!.variable);
  if (names.some((name) => environment[name])) return environment;
  return { ...environment, ...Object.fromEntries(names.map((name) => [name, process.env[name]])) };
}

const logMethods = ["error", "info", "debug"] as const;

function unknownName(name: string): string {
  const meant = suggestSetting(name, [...settingsByName.keys()]);
  const hint = meant === undefined ? "`kvorum config` lists all" : `did you mean ${optionNameOf(meant)}?`;
  return `there is no such setting; ${hint}`;
}

/** Rejects the values that would become valid text by accident, such as `false` for a password. */
function problemOf({ name, type }: Setting, value: unknown, earlier: NamedValues): string | undefined {
  if (supervisorSettings.includes(name))
    return "an embedded node runs no shards; use `kvorum start --shards`";
  if (name in earlier) return `it is also given as ${optionNameOf(name)}; remove one of them`;
  if (name === "unixsocketperm" && typeof value === "number" && value !== 0)
    return 'expected octal digits in a string, such as "770", got a number';
  if (Array.isArray(value) && "separator" in type) return undefined;
  const kinds = type.isText ? ["string", "number"] : ["string", "number", "boolean"];
  return kinds.includes(typeof value) ? undefined : `expected ${type.expected}, got ${kindOf(value)}`;
}

/** Describes a value without revealing text, which may be a secret. */
function kindOf(value: unknown): string {
  if (value === null || typeof value === "boolean") return String(value);
  if (typeof value === "object") return Array.isArray(value) ? "an array" : "an object";
  return `a ${typeof value}`;
}
