import type { Directive } from "./foreign/directive.ts";

export interface ConfigFile {
  readonly path: string;
  readonly text: string;
}

/** One key of the file with its value. */
export interface FileEntry {
  readonly name: string;
  readonly value: unknown;
  /** The file and line, such as "kvorum.yaml:3". */
  readonly source: string;
}

/** The parsed configuration file. */
export interface FileReading {
  /** The absolute path, if the text was read from a file. */
  readonly path?: string;
  readonly entries: readonly FileEntry[];
  /** The lines of a redis.conf, or the keys of etcd's YAML. */
  readonly directives?: readonly Directive[];
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
}

/**
 * An unquoted value that YAML reads as a number or boolean (0123, 1e3, true), together with its text in the
 * file.
 */
export class Unquoted {
  readonly value: unknown;
  readonly text: string;

  constructor(value: unknown, text: string) {
    this.value = value;
    this.text = text;
  }

  toString(): string {
    return this.text;
  }
}

/** Returns the lines of a text that are neither empty nor comments, trimmed. Lines end with LF, CRLF or CR. */
export function significantLines({ path, text }: ConfigFile): { line: string; source: string }[] {
  return text
    .split(/\r\n?|\n/)
    .map((line, i) => ({
      line: line.trimStart().replace(/(?<![ \t])[ \t]+$/, ""),
      source: `${path}:${i + 1}`,
    }))
    .filter(({ line }) => line !== "" && !line.startsWith("#"));
}
