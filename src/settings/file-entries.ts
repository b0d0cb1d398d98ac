/** One key of the file with its value. */
export interface FileEntry {
  readonly name: string;
  readonly value: unknown;
  /** The file and line, such as "kvorum.yaml:3". */
  readonly source: string;
}

/** The parsed configuration file. */
export interface FileReading {
  readonly entries: readonly FileEntry[];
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
}

/** A list or a map, given where a single value is expected. */
export class Nested {
  readonly kind: string;

  constructor(kind: string) {
    this.kind = kind;
  }
}
