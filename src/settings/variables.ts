import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { expandPath, systemFiles } from "../platform/disk/files.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

/** Returns the name of the variable that names a file with the value of `variable`, as for Docker secrets. */
export function fileVariableOf(variable: string): string {
  return `${variable}_FILE`;
}

/** Returns the name of the variable that replaces the default of the setting with `variable`. */
export function defaultVariableOf(variable: string): string {
  return variable.replace("KVORUM_", "KVORUM_DEFAULT_");
}

/** Whether a variable is the address of a port that can be disabled, unlike the client port and the peer port. */
export function isOptionalPortVariable(variable: string): boolean {
  return /^KVORUM_(?!DEFAULT_|PEER_)\w+_LISTEN$/.test(variable);
}

/** Returns all variables that affect the setting with `variable`. */
export function variablesOf(variable: string): string[] {
  return [variable, fileVariableOf(variable), defaultVariableOf(variable)];
}

/**
 * Returns the value of a variable or, if it is unset or empty, the contents of the file that its `…_FILE`
 * variable names, without trailing line ends. Throws KvorumError if that file is unreadable or has no value.
 */
export function readVariable(
  environment: Environment,
  variable: string,
): { readonly value: string; readonly source: string } | undefined {
  // Compose files and shells set a variable to an empty string when they mean "not set".
  if (environment[variable]) return { value: environment[variable], source: variable };
  const source = fileVariableOf(variable);
  if (!environment[source]) return undefined;
  const path = expandPath(environment[source]);
  let lines: string[];
  try {
    lines = systemFiles
      .readSavedText(path, limits.configBytesMax)
      .split(/[\r\n]/)
      .filter(Boolean);
  } catch (error) {
    throw new KvorumError("ERR", `${source}: ${(error as Error).message}`, { cause: error });
  }
  if (lines.length === 1) return { value: lines[0]!, source };
  // An empty password would disable authentication, but an empty previous secret only ends a rotation.
  if (lines.length === 0 && variable.endsWith("_PREVIOUS")) return undefined;
  const problem = lines.length === 0 ? "is empty" : `has ${lines.length} lines`;
  throw new KvorumError("ERR", `${source}: ${path} ${problem}; it must contain only the value, in one line`);
}
