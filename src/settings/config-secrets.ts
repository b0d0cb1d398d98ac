import { type Document, isAlias, isScalar, visit } from "yaml";

/** Whether a key of the configuration file holds a secret. Also matches misspellings such as "password". */
export function isSecretName(name: string): boolean {
  return /pass|secret/i.test(name);
}

/** Whether an offset in a YAML text, which may be invalid, is within the value of a secret. */
export function isWithinSecret(text: string, offset: number): boolean {
  const lineEnd = text.indexOf("\n", offset);
  const keys = [...text.slice(0, lineEnd < 0 ? undefined : lineEnd).matchAll(/^[ \t{"']*([\w-]+)["' ]*:/gm)];
  return isSecretName(keys.at(-1)?.[1] ?? "");
}

/**
 * Returns a warning if the parsed value of a secret differs from the text in the YAML file, or undefined. The
 * warning never contains the secret.
 */
export function secretWarning(value: unknown, document: Document): string | undefined {
  const node = isAlias(value) ? value.resolve(document) : value;
  if (!isScalar(node)) return undefined;
  if (node.tag !== undefined && (node.tag !== "tag:yaml.org,2002:str" || node.source === ""))
    return "YAML reads the first word as a tag, which is not part of the value";
  if (node.anchor !== undefined && !isReferenced(node.anchor, document))
    return "YAML reads the first word as an anchor, which is not part of the value";
  if (node.type?.startsWith("BLOCK") && (node.value === "" || String(node.value).endsWith("\n")))
    return "YAML reads this as a block, and the value ends with a line break";
  // "abc #def" may be a password with a space, while "abc # def" is the usual form of a comment.
  if (node.type === "PLAIN" && /^\S/.test(node.comment ?? ""))
    return "YAML reads the text from # on as a comment, which is not part of the value";
  return undefined;
}

function isReferenced(anchor: string, document: Document): boolean {
  let isFound = false;
  visit(document, {
    Alias(_key, { source }) {
      isFound ||= source === anchor;
    },
  });
  return isFound;
}
