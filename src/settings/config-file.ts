import {
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  parseDocument,
  type YAMLError,
} from "yaml";
import { isSecretName, isWithinSecret, secretWarning } from "./config-secrets.ts";
import { type ConfigFile, type FileEntry, type FileReading, Unquoted } from "./file-entries.ts";
import { directivesOfKey, isEtcdKey } from "./foreign/etcd-yaml.ts";

/** Parses a YAML file of kvorum or etcd. Syntax errors are returned as problems with line numbers. */
export function readConfigFile({ path, text: saved }: ConfigFile): FileReading {
  // The YAML library does not end a line at a lone CR, so a leading comment would swallow the whole file.
  const text = saved.replace(/\r\n?/g, "\n");
  const lineCounter = new LineCounter();
  const document = parseDocument(text, { lineCounter, prettyErrors: false });
  const at = (offset: number): string => `${path}:${lineCounter.linePos(offset).line}`;
  // The YAML library's messages quote the input, so they are suppressed for errors within secrets.
  const isSecret = ({ pos }: YAMLError): boolean => isWithinSecret(text, pos[0]);
  const problems = document.errors.map((error) => {
    const isHidden = isSecret(error) && !ownMessages.has(error.code);
    return `${at(error.pos[0])}: ${isHidden ? "this is not valid YAML; put the secret in single quotes" : describeError(error)}`;
  });
  const noBreakSpace = text.search(/(?<=^[ \w-]*:?)\u00a0/m);
  if (noBreakSpace >= 0 && (problems.length > 0 || !isMap(document.contents)))
    problems.unshift(`${at(noBreakSpace)}: this line has a no-break space; replace it with a plain space`);
  const warnings = document.warnings
    .filter((warning) => !isSecret(warning))
    .map((warning) => `${at(warning.pos[0])}: ${describeError(warning)}`);
  if (problems.length > 0) return { entries: [], problems, warnings };
  const { contents } = document;
  if (contents === null || (isScalar(contents) && contents.value === null))
    return { entries: [], problems, warnings };
  if (!isMap(contents)) {
    const problem = /^(?:export )?[A-Z_]+=/m.test(text)
      ? "these are environment variables; load them with your shell, Docker's --env-file or systemd's EnvironmentFile"
      : 'expected lines such as "listen: 127.0.0.1:6379"';
    return { entries: [], problems: [`${at(contents.range?.[0] ?? 0)}: ${problem}`], warnings };
  }
  const entries = contents.items.map((pair): FileEntry => {
    const key = pair.key as { value?: unknown; range?: readonly number[] };
    const entry = {
      name: String(key.value).toLowerCase(),
      value: plainValue(pair.value, document),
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
  // The YAML library has not found the keys that differ only in case.
  const names = new Set<string>();
  for (const { name, source } of entries) {
    if (names.has(name)) problems.push(`${source}: ${ownMessages.get("DUPLICATE_KEY")}`);
    names.add(name);
  }
  const directives = entries.filter(isEtcdKey).flatMap(directivesOfKey);
  return { entries: entries.filter((entry) => !isEtcdKey(entry)), directives, problems, warnings };
}

/**
 * Converts a YAML node to a string, an `Unquoted`, null, an array or an object. No setting has more than two
 * levels of collections, so deeper ones are left empty. That also ends a cycle of aliases.
 */
function plainValue(written: unknown, document: Document, depth = 0): unknown {
  const node = isAlias(written) ? written.resolve(document) : written;
  if (isScalar(node)) {
    const { value, source } = node;
    const isText = typeof value === "string" || value === null || source === undefined;
    return isText ? value : new Unquoted(value, source);
  }
  if (!isMap(node) && !isSeq(node)) return null;
  if (depth === 2) return [];
  const inner = (item: unknown): unknown => plainValue(item, document, depth + 1);
  if (isSeq(node)) return node.items.map(inner);
  return Object.fromEntries(node.items.map(({ key, value }) => [String(inner(key)), inner(value)]));
}

function describeError({ code, message }: { code: string; message: string }): string {
  // After an unknown tag, the YAML library uses the remaining text as the value: "!secret name" becomes
  // "name".
  if (code === "TAG_RESOLVE_FAILED") return `${message}: the text after it is used as written`;
  return ownMessages.get(code) ?? message;
}

const ownMessages: ReadonlyMap<string, string> = new Map([
  ["MULTIPLE_DOCS", "only one document is allowed: remove the line ---"],
  ["DUPLICATE_KEY", "this setting is given twice: remove one of them"],
]);
