import { ConfigError } from "./config-error.ts";
import { Invalid } from "./definition.ts";
import { type FileEntry, type FileReading, Nested, Unquoted } from "./file-entries.ts";
import { ignoredVariables } from "./ignored-variables.ts";
import { suggestSetting } from "./suggestions.ts";
import { defaults, type Setting, type SettingValues, settings } from "./table.ts";

export interface ConfigInput {
  /** The values of the flags that were given, by setting name. */
  readonly flags: Readonly<Record<string, unknown>>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly file?: FileReading | undefined;
}

export interface StartupSettings {
  readonly values: Readonly<SettingValues>;
  /** The source of each value, by setting name: "--listen", "KVORUM_LISTEN", "kvorum.yaml:3" or "default". */
  readonly sources: Readonly<Record<string, string>>;
  /** Likely mistakes that do not prevent a node from starting. */
  readonly warnings: readonly string[];
}

/** The environment variable that names the configuration file if `--config` is not given. */
export const configFileVariable = "KVORUM_CONFIG";

/**
 * An alias of KVORUM_DATA that many container images use. Ignoring it would start the node with an empty
 * store in another directory.
 */
const dataDirectoryVariable = "KVORUM_DATA_DIR";

type Given = Pick<FileEntry, "value" | "source">;

/**
 * Reads all settings. A flag takes precedence over an environment variable, a variable over the file, and the file over the
 * default. Throws a ConfigError that lists all problems.
 */
export function readSettings(input: ConfigInput): StartupSettings {
  const entries = input.file?.entries ?? [];
  const problems = [...(input.file?.problems ?? [])];
  const warnings = [...(input.file?.warnings ?? [])];
  const given = gather(input, entries);
  const values: Record<string, unknown> = { ...defaults };
  const sources: Record<string, string> = {};
  for (const setting of settings) {
    const entry = given.get(setting.name);
    sources[setting.name] = entry?.source ?? "default";
    if (entry === undefined) continue;
    const value = parse(setting, entry.value);
    if (value instanceof Invalid) problems.push(invalidValue(setting, entry));
    else values[setting.key] = value;
  }
  for (const [name, { source }] of given)
    if (!Object.hasOwn(sources, name)) problems.push(unknownName(name, source));
  if (problems.length > 0) throw new ConfigError(problems);
  warnings.push(...clearedSecrets(input, entries));
  const known = [...settings.map(({ variable }) => variable), configFileVariable, dataDirectoryVariable];
  const ignored = ignoredVariables(input.environment, known);
  if (ignored !== undefined) warnings.push(ignored);
  return { values: values as SettingValues, sources, warnings };
}

/** Returns the value from the source with the highest precedence for each name, including unknown names in the file. */
function gather({ flags, environment }: ConfigInput, entries: readonly FileEntry[]): Map<string, Given> {
  const given = new Map<string, Given>(entries.map((entry) => [entry.name, entry]));
  const dataDirectory = environment[dataDirectoryVariable];
  if (dataDirectory) given.set("data", { value: dataDirectory, source: dataDirectoryVariable });
  for (const { name, flag, variable } of settings) {
    // Compose files and shells set a variable to an empty string when they mean "not set".
    if (environment[variable]) given.set(name, { value: environment[variable], source: variable });
    if (flags[name] !== undefined) given.set(name, { value: flags[name], source: flag });
  }
  return given;
}

function parse({ key, type }: Setting, given: unknown): unknown {
  if (given === null || given instanceof Nested) return new Invalid("not a single value");
  const text = String(given instanceof Unquoted ? (type.isText ? given.text : given.value) : given);
  // Surrounding whitespace is removed only if the value is invalid with it, because a password may end with a space.
  const value = type.parse(text, "start", defaults[key]);
  return value instanceof Invalid ? type.parse(text.trim(), "start", defaults[key]) : value;
}

/** Warns about an empty flag that overrides a secret, as `--requirepass "$PASSWORD"` does if the variable is not set. */
function clearedSecrets({ flags, environment }: ConfigInput, entries: readonly FileEntry[]): string[] {
  return settings.flatMap(({ name, flag, variable, isSecret }) => {
    if (!isSecret || flags[name] !== "") return [];
    const source = environment[variable]
      ? variable
      : entries.find((entry) => entry.name === name && entry.value)?.source;
    return source === undefined ? [] : [`${name} (${source}) has no effect: the empty ${flag} overrides it`];
  });
}

function unknownName(name: string, source: string): string {
  const meant = suggestSetting(
    name,
    settings.map((setting) => setting.name),
  );
  const hint = meant === undefined ? "`kvorum config` lists all" : `did you mean ${meant}?`;
  return `${name} (${source}): there is no such setting; ${hint}`;
}

function invalidValue({ name, type, isSecret }: Setting, { value, source }: Given): string {
  if (isSecret && (value === null || value instanceof Nested))
    return `${name} (${source}): YAML does not read this value as text; put it in single quotes, or write '' for none`;
  return `${name} (${source}): expected ${type.expected}${isSecret ? "" : `, got ${describe(value)}`}`;
}

function describe(value: unknown): string {
  if (value instanceof Nested) return value.kind;
  if (value instanceof Unquoted) return value.text;
  return value === null ? "nothing" : JSON.stringify(value);
}
