import { KvorumError } from "../base/errors.ts";
import { type ConfiguredUser, loadAclFile, readUserLines } from "./acl-file.ts";
import { ConfigError, quoted } from "./config-error.ts";
import {
  applyDefaultVariables,
  bindDefaultAddresses,
  completeDefaultAddresses,
} from "./default-variables.ts";
import { Invalid } from "./definition.ts";
import { durationWarnings, isTimeUnit, parseDuration } from "./durations.ts";
import { type FileEntry, type FileReading, Unquoted } from "./file-entries.ts";
import type { Directive } from "./foreign/directive.ts";
import { implyEtcdDefaults, translateEtcd } from "./foreign/etcd.ts";
import { etcdVariables } from "./foreign/etcd-variables.ts";
import { isRedisDirective, translateRedis } from "./foreign/redis.ts";
import { applyListenDirectives } from "./foreign/redis-listen.ts";
import { type ForeignDirectory, type Given, GivenValues, ranks } from "./given-values.ts";
import { ignoredVariables } from "./ignored-variables.ts";
import { settingForForeignName, unknownSettingHint } from "./suggestions.ts";
import { allSettings, defaults, type Setting, type SettingValues, settings } from "./table.ts";
import { type Environment, fileVariableOf, readVariable, variablesOf } from "./variables.ts";

export interface ConfigInput {
  /** The values of the flags that were given, by setting name. A list setting also takes an array. */
  readonly flags: Readonly<Record<string, unknown>>;
  /** The source to report for the values in `flags`; by default the flag, such as "--listen". */
  readonly flagSource?: string;
  /** The flags of Redis and etcd that were given. */
  readonly foreignFlags?: readonly Directive[];
  readonly environment: Environment;
  readonly file?: FileReading | undefined;
}

/** The values of all settings, and the users of the ACL file or of the `user` lines if there are any. */
export type StartupValues = SettingValues & {
  users?: readonly ConfiguredUser[];
  boundPorts?: readonly string[];
  hasConfigFile?: boolean;
  configFile?: string | undefined;
};

export interface StartupSettings {
  readonly values: Readonly<StartupValues>;
  /** The source of each value, by setting name: "--listen", "KVORUM_LISTEN", "kvorum.yaml:3" or "default". */
  readonly sources: Readonly<Record<string, string>>;
  /** Likely mistakes that do not prevent a node from starting. */
  readonly warnings: readonly string[];
  /** What became of the options of Redis and etcd that were not applied as written. They need no action. */
  readonly notes: readonly string[];
  readonly foreignDirectories: readonly ForeignDirectory[];
}

/** The environment variable that names the configuration file if `--config` is not given. */
export const configFileVariable = "KVORUM_CONFIG";

/**
 * An alias of KVORUM_DATA that many container images use. Ignoring it would start the node with an empty
 * store in another directory.
 */
const dataDirectoryVariable = "KVORUM_DATA_DIR";

/**
 * Reads all settings. A flag takes precedence over an environment variable, a variable over the file, and the file over the
 * default. Throws a ConfigError that lists all problems.
 */
export function readSettings(input: ConfigInput): StartupSettings {
  const { environment, file, foreignFlags = [] } = input;
  const given = gather(input);
  const written = [...(file?.directives ?? []), ...foreignFlags];
  const etcd = written.filter(({ dialect }) => dialect === "etcd");
  etcd.push(...etcdVariables(environment, etcd, given));
  const redis = written.filter(({ dialect }) => dialect === "redis");
  translateEtcd(etcd, given);
  translateRedis(redis, given);
  implyEtcdDefaults(etcd, given);
  applyDefaultVariables(environment, given);
  const values: StartupValues = { ...defaults, ...(file && { hasConfigFile: true, configFile: file.path }) };
  for (const setting of allSettings) {
    const entry = given.get(setting.name);
    if (entry === undefined) continue;
    const value = parse(setting, withinCap(setting, entry, given));
    if (value instanceof Invalid) given.problems.push(invalidValue(setting, entry));
    else Object.assign(values, { [setting.key]: value });
    if (isTimeUnit(setting.placeholder ?? setting.type.placeholder))
      given.warnings.push(
        ...durationWarnings(`${setting.name} (${entry.source})`, textOf(setting, entry.value) ?? ""),
      );
  }
  readUsers(redis, values, given);
  if (given.problems.length > 0) throw new ConfigError(given.problems);
  applyListenDirectives(redis, values, given);
  if (etcd.length > 0) completeDefaultAddresses(values, given);
  values.boundPorts = bindDefaultAddresses(values, given);
  const variables = settings.flatMap(({ variable }) => variablesOf(variable));
  // If clients can authenticate, this variable is meant for them, and is not a mistake for KVORUM_REQUIREPASS.
  if (values.requirepass !== "" || values.users !== undefined)
    variables.push(...variablesOf("KVORUM_PASSWORD"));
  const ignored = ignoredVariables(environment, [...variables, configFileVariable, dataDirectoryVariable]);
  return {
    values,
    sources: Object.fromEntries(settings.map(({ name }) => [name, given.get(name)?.source ?? "default"])),
    warnings: ignored === undefined ? given.warnings : [...given.warnings, ignored],
    notes: given.notes,
    foreignDirectories: given.foreignDirectories,
  };
}

/** Collects the values that were given under kvorum's own names. */
function gather({ flags, flagSource, environment, file }: ConfigInput): GivenValues {
  const given = new GivenValues();
  given.problems.push(...(file?.problems ?? []));
  given.warnings.push(...(file?.warnings ?? []));
  for (const entry of file?.entries ?? []) {
    if (settings.some(({ name }) => name === entry.name))
      given.set(entry.name, { ...entry, rank: ranks.file });
    else given.problems.push(unknownName(entry));
  }
  const dataDirectory = environment[dataDirectoryVariable];
  if (dataDirectory)
    given.set("data", { value: dataDirectory, source: dataDirectoryVariable, rank: ranks.variable });
  for (const setting of settings) {
    const { name, flag, isSecret } = setting;
    gatherVariable(setting, environment, given);
    if (flags[name] === undefined) continue;
    // This happens with `--requirepass "$PASSWORD"` if the variable is not set.
    if (isSecret && flags[name] === "" && given.get(name)?.value)
      given.warnings.push(
        `${name} (${given.get(name)!.source}) has no effect: the empty ${flag} overrides it`,
      );
    given.set(name, { value: flags[name], source: flagSource ?? flag, rank: ranks.flag });
  }
  return given;
}

function gatherVariable({ name, variable }: Setting, environment: Environment, given: GivenValues): void {
  if (environment[variable] && environment[fileVariableOf(variable)])
    given.warnings.push(`${fileVariableOf(variable)} has no effect: ${variable} overrides it`);
  try {
    const found = readVariable(environment, variable);
    if (found !== undefined) given.set(name, { ...found, rank: ranks.variable });
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    given.problems.push(error.message);
  }
}

/** Adds the users of the ACL file, or those of the `user` directives, to `values`. */
function readUsers(redis: readonly Directive[], values: StartupValues, given: GivenValues): void {
  const { aclFile, requirepass } = values;
  const lines = redis.filter(({ name }) => name === "user");
  if (aclFile === "" && lines.length === 0) return;
  if (aclFile !== "" && lines.length > 0)
    given.problems.push(
      `user (${lines[0]!.source}): users are also defined by aclfile (${given.get("aclfile")!.source}); move this one to that file`,
    );
  const { users, problems } =
    aclFile === "" ? readUserLines(lines, requirepass) : loadAclFile(aclFile, requirepass);
  given.problems.push(...problems);
  values.users = users;
}

/** Returns the given value, or with a warning the setting's `cap` if the value is higher. */
function withinCap({ name, cap }: Setting, { value, source }: Given, given: GivenValues): unknown {
  if (cap === undefined || !/^\d+$/.test(String(value)) || Number(String(value)) <= cap) return value;
  given.warnings.push(`${name} (${source}) is lowered to ${cap}, the maximum in kvorum`);
  return cap;
}

function parse(setting: Setting, given: unknown): unknown {
  const { key, type, placeholder = type.placeholder } = setting;
  const written = textOf(setting, given);
  if (written === undefined) return new Invalid("not a single value");
  const text = isTimeUnit(placeholder) ? String(parseDuration(written, placeholder) ?? written) : written;
  // Surrounding whitespace is removed only if the value is invalid with it, because a password may end with a space.
  const value = type.parse(text, "start", defaults[key]);
  return value instanceof Invalid ? type.parse(text.trim(), "start", defaults[key]) : value;
}

/** Returns a value as text, or undefined if it is missing or is a collection that the setting does not take. */
function textOf({ type }: Setting, given: unknown): string | undefined {
  if (given instanceof Unquoted) return type.isText ? given.text : String(given.value);
  if (isScalar(given)) return String(given);
  if (given === null || type.separator === undefined) return undefined;
  const pairs = Array.isArray(given) ? undefined : Object.entries(given as object);
  const items: readonly unknown[] = pairs?.map(([, item]) => item) ?? (given as unknown[]);
  if (!items.every(isScalar) || (pairs !== undefined && type.keySeparator === undefined)) return undefined;
  return (pairs?.map((pair) => pair.join(type.keySeparator)) ?? items).join(type.separator);
}

function isScalar(value: unknown): boolean {
  return typeof value !== "object" || value instanceof Unquoted;
}

function unknownName({ name, source }: FileEntry): string {
  const hint =
    isRedisDirective(name) && settingForForeignName(name) === undefined
      ? "it is a directive of Redis, which --config reads from a file in the format of redis.conf"
      : unknownSettingHint(
          name,
          settings.map((setting) => setting.name),
        );
  return `${name} (${source}): there is no such setting; ${hint}`;
}

function invalidValue(setting: Setting, { value, source }: Given): string {
  const { name, type, isSecret, placeholder = type.placeholder } = setting;
  if (isSecret && !isScalar(value))
    return `${name} (${source}): YAML does not read this value as text; put it in single quotes, or write '' for none`;
  const problem = `${name} (${source}): expected ${type.expected}${isSecret ? "" : `, got ${describe(setting, value)}`}`;
  const looksLikeDuration = isTimeUnit(placeholder) && typeof value === "string" && /\d *[a-z:]/i.test(value);
  return looksLikeDuration
    ? `${problem}; the unit is ${placeholder.toLowerCase()}, or write a duration such as 2m or 1h30m`
    : problem;
}

function describe(setting: Setting, value: unknown): string {
  if (value instanceof Unquoted) return value.text;
  if (isScalar(value)) return quoted(value);
  const text = textOf(setting, value);
  if (text !== undefined) return quoted(text);
  return value === null ? "nothing" : Array.isArray(value) ? "a list" : "a map";
}
