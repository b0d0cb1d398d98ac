import { isAlias, isMap, isScalar, LineCounter, type Pair, parseDocument, type YAMLError } from "yaml";
import { isSecretName, isWithinSecret, secretWarning } from "./config-secrets.ts";
import { type FileEntry, type FileReading, Nested, Unquoted } from "./file-entries.ts";

export interface ConfigFile {
  readonly path: string;
  readonly text: string;
}

/** Parses the settings in a YAML file. Syntax errors are returned as problems with line numbers. */
export function readConfigFile({ path, text }: ConfigFile): FileReading {
  const lineCounter = new LineCounter();
  const document = parseDocument(text, { lineCounter, prettyErrors: false });
  const at = (offset: number): string => `${path}:${lineCounter.linePos(offset).line}`;
  // The YAML library's messages quote the input, so they are suppressed for errors within secrets.
  const isSecret = ({ pos }: YAMLError): boolean => isWithinSecret(text, pos[0]);
  const problems = document.errors.map((error) => {
    const isHidden = isSecret(error) && !ownMessages.has(error.code);
    return `${at(error.pos[0])}: ${isHidden ? "this is not valid YAML; put the secret in single quotes" : describeError(error)}`;
  });
  const warnings = document.warnings
    .filter((warning) => !isSecret(warning))
    .map((warning) => `${at(warning.pos[0])}: ${describeError(warning)}`);
  if (problems.length > 0) return { entries: [], problems, warnings };
  const { contents } = document;
  if (contents === null || (isScalar(contents) && contents.value === null))
    return { entries: [], problems, warnings };
  if (!isMap(contents)) {
    return {
      entries: [],
      problems: [`${at(contents.range?.[0] ?? 0)}: expected lines such as "listen: 127.0.0.1:6379"`],
      warnings,
    };
  }
  const entries = contents.items.map((pair): FileEntry => {
    const key = pair.key as { value?: unknown; range?: readonly number[] };
    const entry = {
      name: String(key.value),
      value: plainValue(pair, document),
      source: at(key.range?.[0] ?? 0),
    };
    const warningText = isSecretName(entry.name) ? secretWarning(pair.value, document) : undefined;
    if (warningText === undefined) return entry;
    // An empty secret would disable authentication. Replace it with null, which every setting rejects.
    if (entry.value === "" || entry.value === null) return { ...entry, value: null };
    warnings.push(
      `${entry.name} (${entry.source}): ${warningText}; if that is not intended, put the value in single quotes`,
    );
    return entry;
  });
  return { entries, problems, warnings };
}

/** Returns the value of a key. A list or map becomes `Nested`, which is invalid for every setting. */
function plainValue(pair: Pair, document: ReturnType<typeof parseDocument>): unknown {
  const node = isAlias(pair.value) ? pair.value.resolve(document) : pair.value;
  if (isScalar(node)) {
    const { value, source } = node;
    const isText = typeof value === "string" || value === null || source === undefined;
    return isText ? value : new Unquoted(value, source);
  }
  return isMap(node)
    ? new Nested("a map")
    : node === null || node === undefined
      ? null
      : new Nested("a list");
}

function describeError({ code, message }: { code: string; message: string }): string {
  // After an unknown tag, the YAML library uses the remaining text as the value: "!secret name" becomes
  // "name".
  if (code === "TAG_RESOLVE_FAILED") return `${message}: the text behind it is taken as it is`;
  return ownMessages.get(code) ?? message;
}

const ownMessages: ReadonlyMap<string, string> = new Map([
  ["MULTIPLE_DOCS", "only one document is allowed: remove the line ---"],
  ["DUPLICATE_KEY", "this setting is given twice: remove one of them"],
]);
